/* What else stops with a host: its nodes, its ZooKeeper server, and what the ruling and the doctor make of
 * it. */
#include <arpa/inet.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "doctor/production_core.h"
#include "doctor/shutdown_core.h"
#include "host/ensemble.h"
#include "host/neighbours_core.h"

static int index_in(const char *letters, char letter)
{
        return (int)(strchr(letters, letter) - letters);
}

/* A place is (u)nknown, (l)oopback, (e)lsewhere or (h)ere. A server's is followed by its state: (D)own,
 * (E)lecting, (S)ilent, (C)oncealed, (O)bserves, stand(A)lone or (V)otes. */
static enum host_ensemble judge(const char *servers, const char *voters)
{
        struct ensemble e = {0};
        struct reason text;

        for (size_t i = 0; i < strlen(servers); i += 3)
                e.servers[e.n_servers++] = (struct ensemble_server){
                        .place = (enum place)index_in("uleh", servers[i]),
                        .state = (enum server_state)index_in("DESCOAV", servers[i + 1])};
        for (; *voters; voters++)
                e.voters[e.n_voters++].place = (enum place)index_in("uleh", *voters);
        return ensemble_judge(&e, &text);
}

static void an_ensemble_survives_only_by_voters_that_serve_elsewhere(void **state)
{
        static const struct {
                const char *servers, *voters;
                enum host_ensemble result;
        } rows[] = {
                {"hV eV eV", "hee", ENSEMBLE_SURVIVES},
                {"hV eV eA", "hee", ENSEMBLE_AT_RISK},
                {"hV eV eD", "hee", ENSEMBLE_AT_RISK},
                {"hV eV eS", "", ENSEMBLE_AT_RISK},
                {"hV eV eE", "", ENSEMBLE_AT_RISK},
                {"hV eV uS", "", ENSEMBLE_AT_RISK},
                {"hV eV eD eO", "", ENSEMBLE_AT_RISK},
                {"hV eV eV eV eD", "heeee", ENSEMBLE_SURVIVES},
                {"eV eV eD", "eee", ENSEMBLE_UNAFFECTED},
                {"eS eS eS", "", ENSEMBLE_UNAFFECTED},
                {"hO eV eV eD", "", ENSEMBLE_UNAFFECTED},
                {"hD eE eE", "", ENSEMBLE_UNAFFECTED},
                {"hD eD eE", "", ENSEMBLE_STOPPED},
                {"lA", "", ENSEMBLE_TOO_SMALL},
                {"hV hV eV", "", ENSEMBLE_TOO_SMALL},
                /* a follower without a vote */
                {"hV eV eV eD", "hee", ENSEMBLE_UNKNOWN},
                {"eV eV eD", "hee", ENSEMBLE_UNKNOWN},
                {"hV eV eV eV", "hee", ENSEMBLE_SURVIVES},
                /* this host's server refuses connections */
                {"hD eV eD", "hee", ENSEMBLE_AT_RISK},
                {"hD eV eV", "hee", ENSEMBLE_UNAFFECTED},
                {"hD eE eD", "hee", ENSEMBLE_STOPPED},
                /* TLS only, or srvr disabled */
                {"hS eS eS", "", ENSEMBLE_UNKNOWN},
                {"hV eV eC", "", ENSEMBLE_UNKNOWN},
                {"hS eS eD", "", ENSEMBLE_AT_RISK},
                /* tunnels */
                {"lV lV lS", "eee", ENSEMBLE_UNAFFECTED},
                {"lV lV lV", "hee", ENSEMBLE_SURVIVES},
                {"lV lV lS", "hee", ENSEMBLE_AT_RISK},
                {"lV lV lV", "lee", ENSEMBLE_UNKNOWN},
                /* incomplete lists */
                {"eV eD", "hee", ENSEMBLE_AT_RISK},
                {"hV eV eV", "heeee", ENSEMBLE_UNKNOWN},
                {"hV eV eV", "", ENSEMBLE_UNKNOWN},
                {"eV eV uS", "", ENSEMBLE_UNKNOWN},
                {"eV eV uS", "eee", ENSEMBLE_UNAFFECTED},
                {"lV", "", ENSEMBLE_UNKNOWN},
                {"lV uV uV", "", ENSEMBLE_UNKNOWN},
                {"uS uS uS", "", ENSEMBLE_UNKNOWN},
                {"", "", ENSEMBLE_UNKNOWN},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
                if (judge(rows[i].servers, rows[i].voters) != rows[i].result)
                        fail_msg("%s with voters %s: %d", rows[i].servers, rows[i].voters,
                                 judge(rows[i].servers, rows[i].voters));
}

/* Server 1 is this host's. Each tunnel in @ids leads to the voter with that digit, to one that hides its ID
 * (0), or to none (-). */
static enum host_ensemble judge_tunnels(const char *ids, const char *config)
{
        struct ensemble e = {0};
        struct reason text;

        ensemble_parse_config(config, &e);
        for (int i = 0; i < e.n_voters; i++)
                e.voters[i].place = i == 0 ? PLACE_HERE : PLACE_ELSEWHERE;
        for (; *ids; ids++)
                e.servers[e.n_servers++] =
                        (struct ensemble_server){.place = PLACE_LOOPBACK,
                                                 .state = *ids == '-' ? SERVER_SILENT : SERVER_VOTES,
                                                 .id_byte = *ids == '-' ? 0 : (uint8_t)(*ids - '0')};
        assert_true(ensemble_needs_ids(&e));
        return ensemble_judge(&e, &text);
}

static void a_tunnel_leads_to_another_host_only_if_the_servers_id_proves_it(void **state)
{
        static const char three[] = "server.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2";
        static const char same_byte[] = "server.258=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2";

        (void)state;
        assert_int_equal(judge_tunnels("-23", three), ENSEMBLE_SURVIVES);
        assert_int_equal(judge_tunnels("12-", three), ENSEMBLE_AT_RISK);
        assert_int_equal(judge_tunnels("-20", three), ENSEMBLE_AT_RISK);
        assert_int_equal(judge_tunnels("-22", three), ENSEMBLE_AT_RISK);
        assert_int_equal(judge_tunnels("-24", three), ENSEMBLE_AT_RISK);
        assert_int_equal(judge_tunnels("-23", same_byte), ENSEMBLE_AT_RISK);
}

static void the_doctor_names_each_server_that_does_not_vote(void **state)
{
        struct findings f = {0};
        struct ensemble e = {0};
        struct reason absent;

        (void)state;
        ensemble_parse_connect("a:1,b:1,c:1,d:1,e:1,f:1,g:1", &e);
        for (int i = 0; i < e.n_servers; i++)
                e.servers[i].state = SERVER_VOTES;
        ensemble_name_absent(&e, &absent);
        doctor_judge_voters(absent.text, &f);
        assert_int_equal(f.n, 0);

        for (int i = 0; i < e.n_servers; i++)
                e.servers[i].state = (enum server_state)i;
        ensemble_name_absent(&e, &absent);
        doctor_judge_voters(absent.text, &f);
        assert_string_equal(absent.text, "a:1, b:1, c:1, f:1");
        assert_int_equal(findings_count(&f, FINDING_WARNING), 1);
}

/* Server 1 is this host's. @states has a letter for each server, as above. */
static enum host_ensemble judge_with_rules(const char *states, const char *rules)
{
        struct ensemble e = {.n_servers = (int)strlen(states)};
        struct reason why;
        char text[1024];
        int len = snprintf(text, sizeof(text), "%s\n", rules);

        for (int i = 0; i < e.n_servers; i++)
                len += snprintf(text + len, sizeof(text) - (size_t)len, "server.%d=z%d:1:2\n", i + 1, i);
        ensemble_parse_config(text, &e);
        for (int i = 0; i < e.n_servers; i++) {
                e.servers[i].place = e.voters[i].place = i == 0 ? PLACE_HERE : PLACE_ELSEWHERE;
                e.servers[i].state = (enum server_state)index_in("DESCOAV", states[i]);
        }
        return ensemble_judge(&e, &why);
}

#define TWO_GROUPS "group.1=1:2:3\ngroup.2=4:5:6"

static void groups_and_weights_decide_the_quorum(void **state)
{
        static const struct {
                const char *states, *rules;
                enum host_ensemble result;
        } rows[] = {
                {"VDVVVV", "version=0", ENSEMBLE_SURVIVES},
                {"VDVVVV", TWO_GROUPS, ENSEMBLE_AT_RISK},
                {"VVVVVV", TWO_GROUPS, ENSEMBLE_SURVIVES},
                {"VCVVVV", TWO_GROUPS, ENSEMBLE_UNKNOWN},
                {"VVVVVV", TWO_GROUPS "\nweight.1=2", ENSEMBLE_TOO_SMALL},
                {"VDVDDVVVV", TWO_GROUPS "\ngroup.3=7:8:9", ENSEMBLE_AT_RISK},
                {"VVVVVVDVD", TWO_GROUPS "\ngroup.3=7:8:9", ENSEMBLE_SURVIVES},
                {"VVV", "group.1=1\ngroup.2=2:3", ENSEMBLE_TOO_SMALL},
                {"VVV", "group.1=1\ngroup.2=2:3\nweight.1=0", ENSEMBLE_SURVIVES},
                {"VVV", "group.1=1:2:3\nweight.1=1\nweight.2=1\nweight.3=0", ENSEMBLE_TOO_SMALL},
                {"VVV", "group.1=1:2", ENSEMBLE_UNKNOWN},
                {"VVV", "group.1=1:2:x", ENSEMBLE_UNKNOWN},
                {"VVV", "future.rule=1", ENSEMBLE_UNKNOWN},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
                if (judge_with_rules(rows[i].states, rows[i].rules) != rows[i].result)
                        fail_msg("%s with %s: %d", rows[i].states, rows[i].rules,
                                 judge_with_rules(rows[i].states, rows[i].rules));
}

static void zookeepers_texts_name_servers_and_voters(void **state)
{
        struct ensemble e;

        (void)state;
        ensemble_parse_connect("[fd00::1]:2281, b:2181, b/kafka", &e);
        assert_int_equal(e.n_servers, 2);
        assert_string_equal(e.servers[0].host, "fd00::1");
        assert_string_equal(e.servers[1].host, "b");
        assert_int_equal(e.servers[1].port, 2181);
        ensemble_parse_config(
                "server.1=a:1:2:observer\nserver.2=[fd00::1]:1:2:participant;0.0.0.0:2181\nversion=0", &e);
        assert_int_equal(e.n_voters, 1);
        assert_string_equal(e.voters[0].host, "fd00::1");
        assert_int_equal(ensemble_parse_srvr("srvr is not executed because it is not in the whitelist."),
                         SERVER_CONCEALED);
}

static bool is_neighbour(enum place own, enum place other, bool configured)
{
        static struct candidates c = {.n = 2};
        struct host_stop host = {0};

        c.items[0] = (struct candidate){.id = 1, .place = own, .configured = true};
        c.items[1] = (struct candidate){.id = 4, .place = other, .configured = configured};
        assert_true(neighbours_choose(&c, 1, &host));
        return host.n_neighbours > 0;
}

static void a_configuration_counts_only_where_the_address_says_nothing(void **state)
{
        (void)state;
        assert_true(is_neighbour(PLACE_HERE, PLACE_HERE, false));
        assert_true(is_neighbour(PLACE_HERE, PLACE_UNKNOWN, true));
        assert_true(is_neighbour(PLACE_ELSEWHERE, PLACE_ELSEWHERE, true));
        assert_false(is_neighbour(PLACE_HERE, PLACE_ELSEWHERE, true));
        assert_false(is_neighbour(PLACE_LOOPBACK, PLACE_LOOPBACK, false));
}

static void a_server_that_no_list_shows_is_found_by_its_process(void **state)
{
        struct ensemble e = {.n_servers = 2, .has_local_process = true};
        struct reason text;

        (void)state;
        e.servers[0] = e.servers[1] =
                (struct ensemble_server){.place = PLACE_ELSEWHERE, .state = SERVER_VOTES};
        assert_int_equal(ensemble_judge(&e, &text), ENSEMBLE_UNKNOWN);
        e.n_voters = 2;
        e.voters[0].place = e.voters[1].place = PLACE_ELSEWHERE;
        assert_int_equal(ensemble_judge(&e, &text), ENSEMBLE_UNAFFECTED);
}

static void an_unreadable_configuration_may_be_that_of_a_node_without_an_address(void **state)
{
        static struct candidates c = {.n = 2, .items = {{.id = 1}, {.id = 4}}};

        (void)state;
        assert_false(neighbours_are_in_doubt(&c, 1));
        c.lacks_config = true;
        assert_true(neighbours_are_in_doubt(&c, 1));
        c.items[1].place = PLACE_ELSEWHERE;
        assert_false(neighbours_are_in_doubt(&c, 1));
}

static void the_sidecar_of_another_cluster_is_ignored(void **state)
{
        static struct candidates c;

        (void)state;
        candidates_add(&c, 2, "b", 9092);
        assert_true(candidates_share_cluster(&c, "a:9092", "a:9094,b:9092"));
        assert_true(candidates_share_cluster(&c, "http://a:9644", "http://a:9645,http://a:9644"));
        assert_false(candidates_share_cluster(&c, "a:9092", "a:9192,b:9192"));
}

static void only_what_waiting_can_change_delays_a_reboot(void **state)
{
        static const struct {
                enum host_ensemble ensemble;
                enum ruling_decision decision;
                enum stop_gap gap;
                enum finding_result finding;
        } rows[] = {
                {ENSEMBLE_SURVIVES, RULING_GO, GAP_NONE, FINDING_OK},
                {ENSEMBLE_AT_RISK, RULING_WAIT, GAP_UNSAFE, FINDING_OK},
                {ENSEMBLE_TOO_SMALL, RULING_GO, GAP_TOO_FEW_VOTERS, FINDING_WARNING},
                {ENSEMBLE_PENDING, RULING_WAIT, GAP_UNCHECKED, FINDING_UNKNOWN},
                {ENSEMBLE_UNKNOWN, RULING_GO, GAP_UNCHECKED, FINDING_UNKNOWN},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                const struct host_report host = {
                        .stop = {.scope = HOST_GOES_DOWN, .ensemble = rows[i].ensemble}};
                struct stop_facts facts = {0};
                struct findings f = {0};

                host_stop_add_facts(&host.stop, &facts);
                assert_int_equal(stop_ruling(&facts, (struct stop_policy){0}).decision, rows[i].decision);
                assert_int_equal(stop_ruling(&facts, (struct stop_policy){0}).gap, rows[i].gap);
                doctor_judge_shared_host(&host, NULL, &f);
                assert_int_equal(findings_count(&f, rows[i].finding), 1);
        }
}

static void invalid_parameters_are_rejected(void **state)
{
        static const char *const lists[] = {"",  "1,",         "-1",
                                            "x", "2147483648", "1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16"};
        struct host_stop host;

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(lists); i++)
                assert_int_equal(host_stop_parse("goes_down", NULL, lists[i], &host), -EINVAL);
        assert_int_equal(host_stop_parse("later", NULL, NULL, &host), -EINVAL);
        assert_int_equal(host_stop_parse("goes_down", "later", NULL, &host), -EINVAL);
}

static void only_a_refusal_shows_that_a_local_server_has_stopped(void **state)
{
        struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
        cleanup_with(closep) int listener = socket(AF_INET, SOCK_STREAM, 0);
        cleanup_with(closep) int queued = socket(AF_INET, SOCK_STREAM, 0);
        struct ensemble_server server = {.host = "127.0.0.1", .place = PLACE_LOOPBACK};

        (void)state;
        assert_int_equal(bind(listener, (struct sockaddr *)&at, sizeof(at)), 0);
        assert_int_equal(getsockname(listener, (struct sockaddr *)&at, &(socklen_t){sizeof(at)}), 0);
        server.port = ntohs(at.sin_port);
        assert_int_equal(ensemble_ask_server(&server), SERVER_DOWN);

        /* With a full queue, the kernel ignores further connections. */
        assert_int_equal(listen(listener, 0), 0);
        assert_int_equal(connect(queued, (struct sockaddr *)&at, sizeof(at)), 0);
        assert_int_equal(ensemble_ask_server(&server), SERVER_SILENT);
}

static void the_command_before_a_reboot_warns_unless_the_quorum_is_known_to_survive(void **state)
{
        struct stop_request request = {.host = HOST_MAY_GO_DOWN};
        const struct ruling go = {.decision = RULING_GO};
        struct host_report host = {.text = {"the cause"}};
        struct reason text;

        (void)state;
        host.stop.ensemble = ENSEMBLE_SURVIVES;
        assert_false(host_report_warn(&host, &request, go, &text));
        host.stop.ensemble = ENSEMBLE_UNKNOWN;
        assert_true(host_report_warn(&host, &request, go, &text));
        host.stop.ensemble = ENSEMBLE_TOO_SMALL;
        assert_true(host_report_warn(&host, &request, go, &text));
        assert_non_null(strstr(text.text, "UNPROTECTED: the cause"));
        request.caller = BY_SERVICE; /* a restart has followed instead */
        assert_false(host_report_warn(&host, &request, go, &text));
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(only_a_refusal_shows_that_a_local_server_has_stopped),
                cmocka_unit_test(an_ensemble_survives_only_by_voters_that_serve_elsewhere),
                cmocka_unit_test(a_tunnel_leads_to_another_host_only_if_the_servers_id_proves_it),
                cmocka_unit_test(the_doctor_names_each_server_that_does_not_vote),
                cmocka_unit_test(groups_and_weights_decide_the_quorum),
                cmocka_unit_test(zookeepers_texts_name_servers_and_voters),
                cmocka_unit_test(a_configuration_counts_only_where_the_address_says_nothing),
                cmocka_unit_test(a_server_that_no_list_shows_is_found_by_its_process),
                cmocka_unit_test(an_unreadable_configuration_may_be_that_of_a_node_without_an_address),
                cmocka_unit_test(the_sidecar_of_another_cluster_is_ignored),
                cmocka_unit_test(only_what_waiting_can_change_delays_a_reboot),
                cmocka_unit_test(invalid_parameters_are_rejected),
                cmocka_unit_test(the_command_before_a_reboot_warns_unless_the_quorum_is_known_to_survive),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}

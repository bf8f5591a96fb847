/* net/server.c: the listener's limits and the coarse timer. The clock stands still but when a test moves it.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>

#include "net_fixture.h"

#include "../../support/skip.h"

static void a_slow_loris_is_closed_within_the_frame_timeout_while_others_are_served(void **state)
{
        cleanup_with(fixture_done) struct fixture f;
        int64_t took_ms;
        int loris, good;

        (void)state;
        fixture_init(&f);
        f.limits.frame_timeout_ms = 200;
        fixture_start(&f, "127.0.0.1");
        loris = client_connect(&f);
        good = client_connect(&f);
        client_send_prefix(loris, 1000);
        took_ms = PASS_TIME_UNTIL(&f, ({ /* a byte now and then does not buy it time */
                                         (void)send(loris, "x", 1, MSG_NOSIGNAL);
                                         client_send_frame(good, "served");
                                         client_expect_frame(good, "served");
                                         client_may_read(loris);
        }));
        client_expect_closed(loris);
        assert_in_range(took_ms, 200, 230);
        assert_true(closed_because("slow-frame") >= 1);
        assert_int_equal(net_server_connections(f.server), 1);
        (void)close(loris);
        (void)close(good);
}

static void half_a_prefix_is_a_slow_frame_too(void **state)
{
        cleanup_with(fixture_done) struct fixture f;
        int fd;

        (void)state;
        fixture_init(&f);
        f.limits.frame_timeout_ms = 50;
        fixture_start(&f, "127.0.0.1");
        fd = client_connect(&f);
        client_send(fd, "\0\0", 2);
        (void)PASS_TIME_UNTIL(&f, client_may_read(fd));
        client_expect_closed(fd);
        (void)close(fd);
}

static void an_idle_connection_is_closed_but_not_one_that_waits_for_its_answer(void **state)
{
        cleanup_with(fixture_done) struct fixture f;
        int idle, waiting;

        (void)state;
        fixture_init(&f);
        f.handler = HANDLER_HOLD;
        f.limits.idle_timeout_ms = 100;
        fixture_start(&f, "127.0.0.1");
        waiting = client_connect(&f);
        client_send_frame(waiting, "long poll");
        fixture_wait_held(&f, 1);
        idle = client_connect(&f);
        (void)PASS_TIME_UNTIL(&f, client_may_read(idle));
        client_expect_closed(idle);
        assert_int_equal(net_server_connections(f.server), 1);
        answer(fixture_take(&f, 0), "at last");
        client_expect_frame(waiting, "at last");
        (void)PASS_TIME_UNTIL(&f, client_may_read(waiting));
        client_expect_closed(waiting); /* and now it is idle */
        (void)close(idle);
        (void)close(waiting);
}

static void a_peer_that_never_takes_its_answers_is_closed(void **state)
{
        cleanup_with(fixture_done) struct fixture f;
        int64_t before;
        int fd;

        (void)state;
        fixture_init(&f);
        f.handler = HANDLER_BIG;
        f.big_bytes = 16 << 20;
        f.limits.idle_timeout_ms = 200;
        fixture_start(&f, "127.0.0.1");
        before = closed_because("stalled");
        fd = client_connect(&f);
        client_send_frame(fd, "1");
        client_send_frame(fd, "2");
        (void)PASS_TIME_UNTIL(&f, closed_because("stalled") > before);
        fixture_wait_connections(&f, 0);
        (void)close(fd);
}

static void connections_over_the_limit_are_closed_and_room_is_given_back(void **state)
{
        cleanup_with(fixture_done) struct fixture f;
        int a, b, c;

        (void)state;
        fixture_init(&f);
        f.limits.max_connections = 2;
        fixture_start(&f, "127.0.0.1");
        a = client_connect(&f);
        b = client_connect(&f);
        fixture_wait_connections(&f, 2);
        c = client_connect(&f);
        client_expect_closed(c);
        (void)close(c);
        client_send_frame(a, "a");
        client_expect_frame(a, "a");

        (void)close(b);
        fixture_wait_connections(&f, 1);
        c = client_connect(&f);
        client_send_frame(c, "c");
        client_expect_frame(c, "c");
        (void)close(a);
        (void)close(c);
}

static bool begins_with_b(const struct buf *frame)
{
        return frame->data[0] == 'b';
}

static void who_may_exceed_the_limit_is_known_by_the_first_request(void **state)
{
        cleanup_with(fixture_done) struct fixture f;
        int within, broker, client, silent, none;
        int64_t before;

        (void)state;
        fixture_init(&f);
        f.may_exceed_limit = begins_with_b;
        f.limits.max_connections = 1;
        f.limits.reserved_connections = 2;
        f.limits.frame_timeout_ms = 200;
        fixture_start(&f, "127.0.0.1");
        before = closed_because("over-limit");
        within = client_connect(&f);
        fixture_wait_connections(&f, 1);

        broker = client_connect(&f);
        client_send_frame(broker, "broker");
        client_expect_frame(broker, "broker");
        client_send_frame(broker, "anything, from now on");
        client_expect_frame(broker, "anything, from now on");
        client = client_connect(&f);
        client_send_frame(client, "client");
        client_expect_closed(client);
        assert_int_equal(closed_because("over-limit"), before + 1);

        silent = client_connect(&f); /* has the last place for a while only */
        fixture_wait_connections(&f, 3);
        none = client_connect(&f);
        client_expect_closed(none);
        assert_int_equal(closed_because("over-limit"), before + 2);
        (void)PASS_TIME_UNTIL(&f, client_may_read(silent));
        client_expect_closed(silent);
        client_send_frame(within, "whoever came in time");
        client_expect_frame(within, "whoever came in time");
        (void)close(within);
        (void)close(broker);
        (void)close(client);
        (void)close(silent);
        (void)close(none);
}

/* The server's end of the connection whose other end is @client: it is in this process, too. */
static int server_end(int client)
{
        struct sockaddr_in wanted, peer;
        socklen_t len = sizeof(wanted);

        assert_int_equal(getsockname(client, (struct sockaddr *)&wanted, &len), 0);
        for (int fd = 0; fd < 1024; fd++) {
                len = sizeof(peer);
                if (getpeername(fd, (struct sockaddr *)&peer, &len) == 0 && peer.sin_family == AF_INET &&
                    peer.sin_port == wanted.sin_port)
                        return fd;
        }
        return -1;
}

static void connections_use_the_congestion_control_of_the_system(void **state)
{
        cleanup_with(fixture_done) struct fixture f;
        char used[16] = "", standard[16] = "";
        socklen_t len = sizeof(used);
        int fd;

        (void)state;
        fixture_init(&f);
        fixture_start(&f, "127.0.0.1");
        fd = client_connect(&f);
        client_send_frame(fd, "accepted");
        client_expect_frame(fd, "accepted");
        assert_int_equal(getsockopt(server_end(fd), IPPROTO_TCP, TCP_CONGESTION, used, &len), 0);
        assert_int_equal(getsockopt(fd, IPPROTO_TCP, TCP_CONGESTION, standard, &len), 0);
        assert_string_equal(used, standard);
        (void)close(fd);
}

static void running_out_of_descriptors_delays_connections_and_loses_none(void **state)
{
        cleanup_with(fixture_done) struct fixture f;
        struct rlimit before, none_left;
        int fd, next;

        (void)state;
        fixture_init(&f);
        fixture_start(&f, "127.0.0.1");
        fd = client_connect(&f);
        client_send_frame(fd, "before");
        client_expect_frame(fd, "before");
        (void)close(fd);
        fixture_wait_connections(&f, 0);

        fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
        next = fcntl(fd, F_DUPFD_CLOEXEC, 0);
        assert_true(next >= 0);
        (void)close(next);
        assert_int_equal(getrlimit(RLIMIT_NOFILE, &before), 0);
        none_left = (struct rlimit){.rlim_cur = (rlim_t)next, .rlim_max = before.rlim_max};
        assert_int_equal(setrlimit(RLIMIT_NOFILE, &none_left), 0);

        struct sockaddr_in sa = {.sin_family = AF_INET,
                                 .sin_port = htons(net_server_port(f.server)),
                                 .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
        assert_int_equal(connect(fd, (struct sockaddr *)&sa, sizeof(sa)), 0);
        client_send_frame(fd, "patience");
        fixture_pass_time(&f, 250);
        assert_false(client_may_read(fd)); /* neither answered nor closed */
        assert_int_equal(setrlimit(RLIMIT_NOFILE, &before), 0);

        (void)PASS_TIME_UNTIL(&f, client_may_read(fd));
        client_expect_frame(fd, "patience");
        (void)close(fd);
}

static void stop_accepting(void *userdata)
{
        net_server_stop_accepting(userdata);
}

static void after_stop_accepting_connections_live_on_and_new_ones_are_refused(void **state)
{
        cleanup_with(fixture_done) struct fixture f;
        struct sockaddr_in sa = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
        int fd, other;

        (void)state;
        fixture_init(&f);
        fixture_start(&f, "127.0.0.1");
        fd = client_connect(&f);
        fixture_wait_connections(&f, 1);
        assert_int_equal(loop_call(f.loop, stop_accepting, f.server), 0);

        sa.sin_port = htons(net_server_port(f.server));
        other = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
        assert_int_equal(connect(other, (struct sockaddr *)&sa, sizeof(sa)), -1);
        assert_int_equal(errno, ECONNREFUSED);
        client_send_frame(fd, "still here");
        client_expect_frame(fd, "still here");
        (void)close(fd);
        (void)close(other);
}

static void skip_without_ipv6(void)
{
        struct sockaddr_in6 sa = {.sin6_family = AF_INET6, .sin6_addr = IN6ADDR_LOOPBACK_INIT};
        int fd = socket(AF_INET6, SOCK_STREAM | SOCK_CLOEXEC, 0);

        if (fd < 0 || bind(fd, (struct sockaddr *)&sa, sizeof(sa)) < 0)
                skip_because("this machine has no IPv6 loopback");
        (void)close(fd);
}

/* As the pods of an IPv6-only or a dual-stack cluster need it, which all have the same configuration. */
static void a_listener_without_a_host_serves_ipv6_and_ipv4(void **state)
{
        const char *const every[] = {"", "*"};

        (void)state;
        skip_without_ipv6();
        for (size_t i = 0; i < ARRAY_SIZE(every); i++) {
                cleanup_with(fixture_done) struct fixture f;
                struct sockaddr_in6 sa = {.sin6_family = AF_INET6, .sin6_addr = IN6ADDR_LOOPBACK_INIT};
                int six, four;

                fixture_init(&f);
                fixture_start(&f, every[i]);
                sa.sin6_port = htons(net_server_port(f.server));
                six = socket(AF_INET6, SOCK_STREAM | SOCK_CLOEXEC, 0);
                assert_int_equal(connect(six, (struct sockaddr *)&sa, sizeof(sa)), 0);
                client_send_frame(six, "six");
                client_expect_frame(six, "six");
                four = client_connect(&f);
                client_send_frame(four, "four");
                client_expect_frame(four, "four");
                (void)close(six);
                (void)close(four);
        }
}

static void it_serves_ipv6_and_names_the_peer(void **state)
{
        cleanup_with(fixture_done) struct fixture f;
        struct sockaddr_in6 sa = {.sin6_family = AF_INET6, .sin6_addr = IN6ADDR_LOOPBACK_INIT};
        struct net_request *r;
        int fd;

        (void)state;
        skip_without_ipv6();
        fixture_init(&f);
        f.handler = HANDLER_HOLD;
        fixture_start(&f, "::1");
        sa.sin6_port = htons(net_server_port(f.server));
        fd = socket(AF_INET6, SOCK_STREAM | SOCK_CLOEXEC, 0);
        assert_int_equal(connect(fd, (struct sockaddr *)&sa, sizeof(sa)), 0);
        client_send_frame(fd, "six");
        fixture_wait_held(&f, 1);
        r = fixture_take(&f, 0);
        assert_memory_equal(r->peer, "[::1]:", 6);
        answer(r, "yes");
        client_expect_frame(fd, "yes");
        (void)close(fd);
}

static void a_port_in_use_is_refused_and_an_unknown_host_too(void **state)
{
        const struct net_ops ops = {.on_request = (void (*)(struct net_request *, void *))abort};
        cleanup_with(fixture_done) struct fixture f;
        struct net_server *second;

        (void)state;
        fixture_init(&f);
        fixture_start(&f, "127.0.0.1");
        assert_int_equal(net_server_new(f.loop, "127.0.0.1", net_server_port(f.server), NULL, &ops, &second),
                         -EADDRINUSE);
        assert_int_equal(net_server_new(f.loop, "300.1.1.1", 0, NULL, &ops, &second), -EADDRNOTAVAIL);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_slow_loris_is_closed_within_the_frame_timeout_while_others_are_served),
                cmocka_unit_test(half_a_prefix_is_a_slow_frame_too),
                cmocka_unit_test(an_idle_connection_is_closed_but_not_one_that_waits_for_its_answer),
                cmocka_unit_test(a_peer_that_never_takes_its_answers_is_closed),
                cmocka_unit_test(connections_over_the_limit_are_closed_and_room_is_given_back),
                cmocka_unit_test(who_may_exceed_the_limit_is_known_by_the_first_request),
                cmocka_unit_test(connections_use_the_congestion_control_of_the_system),
                cmocka_unit_test(running_out_of_descriptors_delays_connections_and_loses_none),
                cmocka_unit_test(after_stop_accepting_connections_live_on_and_new_ones_are_refused),
                cmocka_unit_test(a_listener_without_a_host_serves_ipv6_and_ipv4),
                cmocka_unit_test(it_serves_ipv6_and_names_the_peer),
                cmocka_unit_test(a_port_in_use_is_refused_and_an_unknown_host_too),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}

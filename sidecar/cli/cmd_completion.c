/* stepdown completion: shell completion, printed from the tables of verbs and options. */
#include <stdio.h>
#include <string.h>

#include "cli/common/verbs.h"

static const struct cli_exit_row exits[] = {
        {CLI_OK, ""},
        {CLI_FAILED, ""},
        {CLI_USAGE, ""},
        {0, NULL},
};

/* Some options complete file names; the argument's name in the help says which. */
static bool takes_file(const struct cli_option *o)
{
        return o->arg && (strncmp(o->arg, "FILE", 4) == 0 || strcmp(o->arg, "PATH") == 0 ||
                          strncmp(o->arg, "DIR/", 4) == 0);
}

static void print_options(const struct cli_verb *v)
{
        printf("                flags='");
        for (size_t i = 0; i < v->n_options; i++)
                if (v->options[i].help)
                        printf("--%s ", v->options[i].name);
        printf("--help'\n");
}

static void print_pattern(const struct cli_verb *v, bool file)
{
        const char *bar = "";

        printf("                %s='", file ? "files" : "values");
        for (size_t i = 0; i < v->n_options; i++) {
                const struct cli_option *o = &v->options[i];

                if (o->type == CLI_FLAG || o->type == CLI_MAYBE || takes_file(o) != file)
                        continue;
                printf("%s--%s", bar, o->name);
                bar = "|";
        }
        printf("'\n");
}

static void print_verb(const struct cli_verb *v)
{
        printf("        %s)\n", v->name);
        print_options(v);
        print_pattern(v, true);
        print_pattern(v, false);
        if (v->actions) {
                printf("                actions='");
                for (const char *p = v->actions; *p; p++)
                        putchar(*p == '|' ? ' ' : *p);
                printf("'\n");
        }
        printf("                ;;\n");
}

static void print_verb_names(void)
{
        for (size_t i = 0; i < cli_n_verbs; i++)
                printf("%s ", cli_verbs[i]->name);
        printf("--help --version");
}

static void print_bash(void)
{
        printf("# bash completion for stepdown\n"
               "_stepdown()\n"
               "{\n"
               "        local cur=${COMP_WORDS[COMP_CWORD]} prev=${COMP_WORDS[COMP_CWORD-1]}\n"
               "        local flags='' files='' values='' actions=''\n"
               "\n"
               "        COMPREPLY=()\n"
               "        if ((COMP_CWORD == 1)); then\n"
               "                mapfile -t COMPREPLY < <(compgen -W '");
        print_verb_names();
        printf("' -- \"$cur\")\n"
               "                return\n"
               "        fi\n"
               "        case ${COMP_WORDS[1]} in\n");
        for (size_t i = 0; i < cli_n_verbs; i++)
                print_verb(cli_verbs[i]);
        printf("        *)\n"
               "                return\n"
               "                ;;\n"
               "        esac\n"
               "        if [[ -n $files && \"|$files|\" == *\"|$prev|\"* ]]; then\n"
               "                mapfile -t COMPREPLY < <(compgen -f -- \"$cur\")\n"
               "        elif [[ -n $values && \"|$values|\" == *\"|$prev|\"* ]]; then\n"
               "                return\n"
               "        elif ((COMP_CWORD == 2)) && [[ -n $actions && $cur != -* ]]; then\n"
               "                mapfile -t COMPREPLY < <(compgen -W \"$actions\" -- \"$cur\")\n"
               "        else\n"
               "                mapfile -t COMPREPLY < <(compgen -W \"$flags\" -- \"$cur\")\n"
               "        fi\n"
               "}\n"
               "complete -o filenames -F _stepdown stepdown\n");
}

/* It works as a file `_stepdown` in $fpath, and when it is sourced after compinit. */
static void print_zsh(void)
{
        printf("#compdef stepdown\n"
               "_stepdown()\n"
               "{\n"
               "        local flags='' files='' values='' actions='' prev=${words[CURRENT-1]}\n"
               "\n"
               "        if ((CURRENT == 2)); then\n"
               "                compadd -- ");
        print_verb_names();
        printf("\n"
               "                return\n"
               "        fi\n"
               "        case ${words[2]} in\n");
        for (size_t i = 0; i < cli_n_verbs; i++)
                print_verb(cli_verbs[i]);
        printf("        esac\n"
               "        if [[ \"|$files|\" == *\"|$prev|\"* ]]; then\n"
               "                _files\n"
               "        elif [[ \"|$values|\" == *\"|$prev|\"* ]]; then\n"
               "                return 1\n"
               "        elif [[ ${words[CURRENT]} == -* ]]; then\n"
               "                compadd -- ${=flags}\n"
               "        elif ((CURRENT == 3)) && [[ -n $actions ]]; then\n"
               "                compadd -- ${=actions}\n"
               "        else\n"
               "                _files\n"
               "        fi\n"
               "}\n"
               "if [[ ${funcstack[1]} == _stepdown ]]; then _stepdown \"$@\"; else compdef _stepdown "
               "stepdown; fi\n");
}

static int run(const struct cli_verb *self, int argc, char **argv)
{
        int n, r;

        if (!cli_begin(self, argc, argv, NULL, &n, &r))
                return r;
        if (n == 1 && strcmp(argv[1], "bash") == 0)
                print_bash();
        else if (n == 1 && strcmp(argv[1], "zsh") == 0)
                print_zsh();
        else
                return cli_usage(self, "specify the shell: bash or zsh");
        return CLI_OK;
}

const struct cli_verb cli_verb_completion = {
        .name = "completion",
        .synopsis = "bash|zsh",
        .summary = "print a shell completion script",
        .details = "To use it in the current shell: source <(stepdown completion bash)",
        .examples = "stepdown completion bash >> ~/.bash_completion\n"
                    "stepdown completion zsh > \"${fpath[1]}/_stepdown\"",
        .exits = exits,
        .run = run,
        .actions = "bash|zsh",
};

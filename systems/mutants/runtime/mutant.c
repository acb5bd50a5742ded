/* Selects the mutant that the variable BUG names, and reports its stages. */
#include "mutant.h"

#include <errno.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static const char *const names[] = {
#include "mutant_names.inc"
};
enum { COUNT = sizeof names / sizeof *names };

bool mutant_watched[COUNT];
static bool is_survey;

__attribute__((constructor)) static void select_mutant(void) {
    const char *name = getenv("BUG");
    if (!name || strcmp(name, "none") == 0) return;
    is_survey = strcmp(name, "survey") == 0;
    bool is_known = false;
    for (int id = 0; id < COUNT; id++) {
        mutant_watched[id] = is_survey || strcmp(name, names[id]) == 0;
        is_known |= mutant_watched[id];
    }
    if (is_known) return;
    fprintf(stderr, "unknown BUG \"%s\"; expected none, survey or the name of a mutant\n", name);
    exit(2);
}

/* Writes a line once, and preserves errno. */
static void report(atomic_bool *reported, int id, const char *stage) {
    if (*reported || atomic_exchange(reported, true)) return;
    int error = errno;
    char line[256];
    int length = snprintf(line, sizeof line,
                          "{\"antithesis_assert\": {\"message\": \"%s %s\", \"assert_type\": \"reachability\", "
                          "\"must_hit\": true, \"hit\": true, \"condition\": true}}\n",
                          is_survey ? names[id] : "planted bug", stage);
    ssize_t ignored = write(STDERR_FILENO, line, length);
    (void)ignored;
    errno = error;
}

bool mutant_visit(int id, bool differs) {
    static atomic_bool reached[COUNT], triggered[COUNT];
    report(&reached[id], id, "reached");
    if (differs) report(&triggered[id], id, "triggered");
    return differs && !is_survey;
}

bool mutant_any_set(const void *bytes, size_t length) {
    for (size_t i = 0; i < length; i++) {
        if (((const char *)bytes)[i]) return true;
    }
    return false;
}

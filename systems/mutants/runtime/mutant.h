/* The switches that c_operators.py inserts. The compiler includes this file before each source file. */
#pragma once
#include <stdbool.h>
#include <stddef.h>

/* For each mutant, whether it is selected or surveyed. */
extern bool mutant_watched[];

bool mutant_visit(int id, bool differs);
bool mutant_any_set(const void *bytes, size_t length);

/* Whether to deviate from the original here. `differs` says if that would change anything, and has no side effects. */
#define MUTANT(id, differs) (mutant_watched[id] && mutant_visit(id, differs))

static inline bool mutant_constant(int id, bool value, bool original) {
    return original != MUTANT(id, original != value);
}

/* A comparison whose result is inverted for equal operands. */
#define MUTANT_BOUNDARY(id, left, operator, right) \
    ({ \
        __auto_type mutant_left = (left) + 0; \
        __auto_type mutant_right = (right) + 0; \
        (mutant_left operator mutant_right) != MUTANT(id, mutant_left == mutant_right); \
    })

/* The result of an examination, for people. */
#pragma once

#include "doctor/findings.h"

/* A line per check, the fix below each problem, and the verdict, on standard output. */
void findings_print(const struct findings *f);

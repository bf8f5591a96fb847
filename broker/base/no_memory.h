/* Failed allocations that no caller can handle correctly. Any thread. */
#pragma once

/* Ends the process as a crash would, because continuing without @what could delete records or misjudge a
 * stop. */
_Noreturn void no_memory_exit(const char *what);

/* Makes Jansson's allocations succeed or end the process, after a second of retries. Jansson reports a failed
 * one as malformed text, or silently drops a part of the document. Call this before any thread starts. */
void no_memory_guard_json(void);

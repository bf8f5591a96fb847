/* Paths that the portable build's own libraries cannot know, because they depend on the host's distribution
 * or on where the tarball was unpacked. Any thread. */
#pragma once

/* The PEM file with the host's CAs, which may not exist. NULL in a native build, whose libraries find it. */
const char *portable_ca_file(void);

/* The directory of the bundled SASL plugin; the caller frees it. NULL in a native build, and on failure. */
char *portable_sasl_directory(void);

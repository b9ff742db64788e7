/* SPDX-License-Identifier: Apache-2.0 */
/* startup.h - gives back the pages of programs and libraries that only the start needed.
 *
 * Starting touches 7 MB of code and constants: the loader's tables, constructors, opening the
 * database.  Serving touches a part of that.  Pages of a file stay mapped until memory is short;
 * unmapped they are the first that the kernel takes, and what is needed again comes back from its
 * cache without a read.
 *
 * With 10,000 keys 4.2 MiB stay resident when idle, without this 10.3; under load pages of files
 * take 4.6 MB in place of 7.7.  To delay gRPC's constructors would save 0.6 MB; after MADV_PAGEOUT
 * pages come back from the disk.
 *
 * Threads: any, while others run: nothing that was ever written is touched.  No errors. */
#ifndef SHIM_BASE_STARTUP_H
#define SHIM_BASE_STARTUP_H

/* Call it after the start, and after the daily scan.  It does nothing under a debugger, whose
 * breakpoints are in such pages.  Probes (uprobes) that were set before the call are lost. */
void startup_give_back(void);

#endif

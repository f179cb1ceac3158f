/* Preloaded into every process of a life. It moves a node into its control group before the node reads its limit.
 * `cluster up` starts the nodes itself, so no wrapper can do that. The group of a node is $NODE_GROUPS/DATA_DIR. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* glibc passes the arguments of `main` to constructors. */
__attribute__((constructor)) static void join_group(int count, char **words) {
    const char *groups = getenv("NODE_GROUPS");
    if (!groups || count < 2 || strcmp(words[1], "node") != 0) return;
    for (int at = 2; at + 1 < count; at++) {
        if (strcmp(words[at], "--data-dir") != 0) continue;
        char path[4096];
        snprintf(path, sizeof path, "%s/%s/cgroup.procs", groups, words[at + 1]);
        /* The nodes of trial restores have no group. The audit notices any other node without one. */
        FILE *members = fopen(path, "w");
        if (!members) return;
        fputs("0", members);
        fclose(members);
    }
}

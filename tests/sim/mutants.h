/* A group of repl-sync with one thing done wrong, so that a rule of a group is seen to fail. */
#ifndef SIM_MUTANTS_H
#define SIM_MUTANTS_H

#include "plugin/loaded.h"

void mutant_acks_early(struct loaded_plugin *replication);   /* before there is a copy */
void mutant_shows_early(struct loaded_plugin *replication);  /* to consumers */
void mutant_awaits_nobody(struct loaded_plugin *replication); /* both */
void mutant_sends_back(struct loaded_plugin *replication);   /* who is ahead of a slave */
void mutant_copies_wrong(struct loaded_plugin *replication); /* a bit that no checksum covers */
void mutant_forges_bodies(struct loaded_plugin *replication); /* and their checksums */
void mutant_renumbers_epochs(struct loaded_plugin *replication);
void mutant_never_restores(struct loaded_plugin *replication);
void mutant_never_gives_way(struct loaded_plugin *replication);
void mutant_asks_nobody(struct loaded_plugin *replication);
void mutant_cuts_anything(struct loaded_plugin *replication);

#endif

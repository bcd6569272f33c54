#include "sim/roles/catalog.h"
#include <inttypes.h>

static void set_only(struct catalog *c, enum setting setting, int64_t value)
{
	c->is_unanswered[setting] = false;
	for (enum loss loss = 0; loss < N_LOSSES; loss++)
		c->possible[setting][loss] = (struct value_set){ .values = { value }, .count = 1 };
}

void catalog_init(struct catalog *c)
{
	for (enum setting i = 0; i < N_SETTINGS; i++)
		set_only(c, i, SETTING_ABSENT);
}

bool catalog_may_change(const struct catalog *c, enum setting setting)
{
	return !c->is_unanswered[setting] && c->possible[setting][LOSS_ANY].count < CATALOG_VALUES;
}

void catalog_changed(struct catalog *c, enum setting setting, int64_t value, enum outcome outcome)
{
	c->is_unanswered[setting] |= outcome == OUTCOME_UNANSWERED;
	for (enum loss loss = 0; loss < N_LOSSES && outcome != OUTCOME_REFUSED; loss++) {
		struct value_set *set = &c->possible[setting][loss];
		if (outcome_survives(outcome, loss))
			set->count = 0;
		set->values[set->count++] = value;
	}
}

static bool contains(const struct value_set *set, int64_t value)
{
	for (uint32_t i = 0; i < set->count; i++)
		if (set->values[i] == value)
			return true;
	return false;
}

static const char *rule_of(enum setting setting)
{
	return setting < SETTING_IDLE_OFFSET ? "metadata"
	       : setting == SETTING_COMMIT   ? "commit"
					     : "reset";
}

static bool is_excused(const struct catalog *c, enum setting setting, int64_t value,
		       const struct episode *e, struct exemptions *x)
{
	const struct value_set *sets = c->possible[setting];
	/* An offset beyond the end of a queue that lost messages is lowered to that end. */
	bool is_lowered = setting == SETTING_IDLE_OFFSET && sets[LOSS_ANY].count > 1 && value >= 0;
	return exemptions_use(x, EXEMPT_LOST_LOCAL_CHANGE,
			      e->loss != LOSS_NONE && contains(&sets[LOSS_LOCAL], value)) ||
	       ((contains(&sets[LOSS_ANY], value) || is_lowered) && episode_excuses_loss(e, x));
}

/* As in RocketMQ, a reset may name the offset after a queue's end. A restart lowers that offset to
 * the end, so that the group does not skip the next message. */
static bool is_beyond_end(const struct snapshot *master, enum setting setting, int64_t offset)
{
	return setting == SETTING_IDLE_OFFSET &&
	       offset == master->queues[queue_of_offset(setting)].max + 1;
}

void catalog_check(const struct catalog *c, const struct snapshot *master, const struct episode *e,
		   struct findings *f)
{
	for (enum setting i = 0; i < N_SETTINGS; i++) {
		const struct value_set *set = &c->possible[i][LOSS_NONE];
		int64_t value = master->settings[i];
		bool is_fitted = is_beyond_end(master, i, value + 1) && contains(set, value + 1);
		if (!contains(set, value) && !is_fitted &&
		    !is_excused(c, i, value, e, &f->exemptions))
			findings_add(f, "%s: %s is %" PRId64 " at master %s, but %" PRId64
				     " was acknowledged (-1: absent)",
				     rule_of(i), setting_names[i], value, master->replica,
				     set->values[0]);
	}
}

void catalog_settle(struct catalog *c, const struct snapshot *master)
{
	for (enum setting i = 0; i < N_SETTINGS; i++) {
		set_only(c, i, master->settings[i]);
		if (!is_beyond_end(master, i, master->settings[i]))
			continue;
		for (struct value_set *s = c->possible[i]; s < c->possible[i] + N_LOSSES; s++)
			s->values[s->count++] = master->settings[i] - 1;
	}
}

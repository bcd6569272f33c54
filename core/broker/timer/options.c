#include "timer/timers.h"

#define AT(m) offsetof(struct timer_options, m)

static const struct mosaic_option options[] = {
	{ "enabled", MOSAIC_T_BOOL, VALUE_LIVE, AT(is_enabled), "true", NULL, NULL, NULL,
	  "Messages may name the time of their delivery; else such messages are refused, and those "
	  "that wait already are still delivered (timerWheelEnable)" },
	{ "precision", VALUE_MS, 0, AT(precision_ms), "1s", "10ms", "1s", NULL,
	  "Times are rounded up to a multiple of this (timerPrecisionMs)" },
	{ "maxDelay", VALUE_MS, VALUE_LIVE, AT(max_delay_ms), "72h", "1s", "87840h", NULL,
	  "A time that is further ahead is refused (timerMaxDelaySec)" },
	{ "maxPending", MOSAIC_T_INT, VALUE_RELOAD, AT(max_pending), "20000000", "1", "1000000000",
	  NULL, "So many may wait" },
	{ "maxDiskPercent", MOSAIC_T_INT, VALUE_RELOAD, AT(max_disk_percent), "25", "1", "100",
	  NULL, "And so much of the disk they may fill, as retention does not delete them" },
	{ "recall", MOSAIC_T_BOOL, VALUE_LIVE, AT(may_recall), "true", NULL, NULL, NULL,
	  "Producers may take back a message that waits (recallMessageEnable)" },
	{ "handOver", MOSAIC_T_BOOL, 0, AT(hands_over), "false", NULL, NULL, NULL,
	  "For the last start before Apache's broker gets the store: those that wait are laid out "
	  "for it, and none is delivered" },
};

const struct option_table timer_option_table = OPTION_TABLE(options);

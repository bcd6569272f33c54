#include "messages/burst.h"

void burst_end(struct log *log, struct holds *holds)
{
	log_run_end(log);
	holds_burst_end(holds);
}

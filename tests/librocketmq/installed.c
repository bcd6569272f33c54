/* Starts a producer with TLS for NAMESRV_ADDR, and prints the files that the process maps. */
#include <rocketmq/CErrorMessage.h>
#include <rocketmq/CProducer.h>
#include <stdio.h>

int main(void)
{
	CProducer *producer = CreateProducer("installed");
	if (SetProducerSsl(producer, 1) != OK || StartProducer(producer) != OK) {
		fprintf(stderr, "%s\n", GetLatestErrorMessage());
		return 1;
	}
	FILE *maps = fopen("/proc/self/maps", "r");
	if (!maps)
		return 1;
	for (int c; (c = getc(maps)) != EOF;)
		putchar(c);
	fclose(maps);
	return ShutdownProducer(producer) != OK || DestroyProducer(producer) != OK;
}

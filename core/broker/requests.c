/*
 * Every request that a broker answers, once: who answers it, what it does, which header fields name
 * its topic and its group, and where it is refused. core/protocol/dispatch finds, counts and
 * refuses by this table.
 *
 * A slave takes no messages and no changes of topics and groups. At the port less 2 everything is
 * answered but pulls, as by Apache's broker: a pull that is held there would keep others waiting.
 */
#include "broker/broker.h"
#include "handlers/requests.h"
#include "messages/pulls.h"
#include "messages/send_back.h"
#include "wire/codes.h"

/* OF(the part of struct broker that answers, ...); most is answered from the tables. */
#define OF(part, ...) REQUEST_ROW_OF(offsetof(struct broker, part), __VA_ARGS__)
#define ROW(...) OF(control, __VA_ARGS__)
#define ANY 0

/* clang-format off */
const struct request_row broker_rows[] = {
	OF(sends, SEND_MESSAGE, send_on_message, PUBLISHES, AT_SLAVE, "topic", "producerGroup"),
	OF(sends, SEND_MESSAGE_V2, send_on_message, PUBLISHES, AT_SLAVE, "b", "a"),
	OF(sends, SEND_BATCH_MESSAGE, send_on_message, PUBLISHES, AT_SLAVE, "b", "a"),
	OF(replies, SEND_REPLY_MESSAGE, replies_on_send, PUBLISHES, AT_SLAVE, "topic",
	   "producerGroup"),
	OF(replies, SEND_REPLY_MESSAGE_V2, replies_on_send, PUBLISHES, AT_SLAVE, "b", "a"),
	OF(transactions, END_TRANSACTION, transactions_on_end, PUBLISHES, AT_SLAVE, "topic",
	   "producerGroup"),
	OF(transactions, RESUME_CHECK_HALF_MESSAGE, transactions_on_resume, ADMINISTRATES, AT_SLAVE,
	   "topic", NULL),
	OF(timers, RECALL_MESSAGE, timers_on_recall, PUBLISHES, AT_SLAVE, "topic",
	   "producerGroup"),
	OF(sends, CONSUMER_SEND_MSG_BACK, back_on_message, SUBSCRIBES, AT_SLAVE, "originTopic",
	   "group"),

	OF(pulls, PULL_MESSAGE, pull_on_message, SUBSCRIBES, AT_VIP_PORT, "topic", "consumerGroup"),
	OF(pulls, LITE_PULL_MESSAGE, pull_on_message, SUBSCRIBES, AT_VIP_PORT, "topic",
	   "consumerGroup"),
	ROW(QUERY_CONSUMER_OFFSET, offset_on_query, SUBSCRIBES, ANY, "topic", "consumerGroup"),
	ROW(UPDATE_CONSUMER_OFFSET, offset_on_update, SUBSCRIBES, ANY, "topic", "consumerGroup"),
	ROW(SEARCH_OFFSET_BY_TIMESTAMP, offset_on_search, SUBSCRIBES, ANY, "topic", NULL),
	ROW(GET_MAX_OFFSET, offset_on_max, SUBSCRIBES, ANY, "topic", NULL),
	ROW(GET_MIN_OFFSET, offset_on_min, SUBSCRIBES, ANY, "topic", NULL),
	ROW(GET_EARLIEST_MSG_STORETIME, offset_on_earliest, SUBSCRIBES, ANY, "topic", NULL),
	ROW(LOCK_BATCH_MQ, lock_on_lock, SUBSCRIBES, ANY, NULL, NULL),
	ROW(UNLOCK_BATCH_MQ, lock_on_unlock, SUBSCRIBES, ANY, NULL, NULL),
	ROW(QUERY_ASSIGNMENT, assignment_on_query, SUBSCRIBES, ANY, NULL, NULL),
	ROW(QUERY_MESSAGE, query_on_key, SUBSCRIBES, ANY, "topic", NULL),
	ROW(VIEW_MESSAGE_BY_ID, query_on_offset, SUBSCRIBES, ANY, NULL, NULL),

	OF(pops, POP_MESSAGE, pop_on_message, SUBSCRIBES, AT_SLAVE, "topic", "consumerGroup"),
	OF(pops, PEEK_MESSAGE, pop_on_message, SUBSCRIBES, AT_SLAVE, "topic", "consumerGroup"),
	OF(pops, NOTIFICATION, pop_on_message, SUBSCRIBES, AT_SLAVE, "topic", "consumerGroup"),
	OF(pops, POLLING_INFO, pop_on_polling_info, SUBSCRIBES, AT_SLAVE, "topic", "consumerGroup"),
	OF(pops, ACK_MESSAGE, pop_on_ack, SUBSCRIBES, AT_SLAVE, "topic", "consumerGroup"),
	ROW(BATCH_ACK_MESSAGE, batch_ack_on_request, SUBSCRIBES, AT_SLAVE, NULL, NULL),
	OF(pops, CHANGE_MESSAGE_INVISIBLETIME, pop_on_change, SUBSCRIBES, AT_SLAVE, "topic",
	   "consumerGroup"),
	ROW(SET_MESSAGE_REQUEST_MODE, mode_on_set, ADMINISTRATES, AT_SLAVE, NULL, NULL),

	ROW(HEART_BEAT, client_on_heartbeat, GREETS, ANY, NULL, NULL),
	ROW(UNREGISTER_CLIENT, client_on_unregister, GREETS, ANY, NULL, "consumerGroup"),
	ROW(CHECK_CLIENT_CONFIG, client_on_check_config, GREETS, ANY, NULL, NULL),
	ROW(GET_CONSUMER_LIST_BY_GROUP, client_on_consumer_list, GREETS, ANY, NULL,
	    "consumerGroup"),

	ROW(UPDATE_AND_CREATE_TOPIC, topic_on_update, ADMINISTRATES, AT_SLAVE, "topic", NULL),
	ROW(UPDATE_AND_CREATE_TOPIC_LIST, topic_on_update_list, ADMINISTRATES, AT_SLAVE, NULL,
	    NULL),
	ROW(UPDATE_AND_CREATE_STATIC_TOPIC, topic_on_update_static, ADMINISTRATES, AT_SLAVE,
	    "topic", NULL),
	ROW(DELETE_TOPIC_IN_BROKER, topic_on_delete, ADMINISTRATES, AT_SLAVE | LEFT_TO_MASTER,
	    "topic", NULL),
	ROW(GET_TOPIC_CONFIG, topic_on_get, ADMINISTRATES, ANY, "topic", NULL),
	ROW(GET_SYSTEM_TOPIC_LIST_FROM_BROKER, topic_on_system_list, ADMINISTRATES, ANY, NULL,
	    NULL),

	ROW(UPDATE_AND_CREATE_SUBSCRIPTIONGROUP, group_on_update, ADMINISTRATES, AT_SLAVE, NULL,
	    NULL),
	ROW(UPDATE_AND_CREATE_SUBSCRIPTIONGROUP_LIST, group_on_update_list, ADMINISTRATES, AT_SLAVE,
	    NULL, NULL),
	ROW(DELETE_SUBSCRIPTIONGROUP, group_on_delete, ADMINISTRATES, AT_SLAVE | LEFT_TO_MASTER,
	    NULL, "groupName"),
	ROW(GET_SUBSCRIPTIONGROUP_CONFIG, group_on_get, ADMINISTRATES, ANY, NULL, "group"),
	ROW(UPDATE_AND_GET_GROUP_FORBIDDEN, group_on_forbidden, ADMINISTRATES, AT_SLAVE, "topic",
	    "group"),

	ROW(GET_CONSUMER_CONNECTION_LIST, client_on_consumer_conns, ADMINISTRATES, ANY, NULL,
	    "consumerGroup"),
	ROW(GET_PRODUCER_CONNECTION_LIST, client_on_producer_conns, ADMINISTRATES, ANY, NULL,
	    "producerGroup"),
	ROW(GET_ALL_PRODUCER_INFO, client_on_all_producers, ADMINISTRATES, ANY, NULL, NULL),
	ROW(QUERY_SUBSCRIPTION_BY_CONSUMER, client_on_subscription, ADMINISTRATES, ANY, "topic",
	    "group"),
	ROW(GET_CONSUMER_RUNNING_INFO, admin_on_consumer_running_info, ADMINISTRATES, ANY, NULL,
	    "consumerGroup"),
	ROW(CONSUME_MESSAGE_DIRECTLY, admin_on_consume_directly, ADMINISTRATES, ANY, "topic",
	    "consumerGroup"),

	ROW(GET_TOPIC_STATS_INFO, admin_on_topic_stats, ADMINISTRATES, ANY, "topic", NULL),
	ROW(GET_CONSUME_STATS, admin_on_consume_stats, ADMINISTRATES, ANY, "topic",
	    "consumerGroup"),
	ROW(GET_BROKER_CONSUME_STATS, admin_on_all_consume_stats, ADMINISTRATES, ANY, NULL, NULL),
	ROW(QUERY_CONSUME_TIME_SPAN, admin_on_time_spans, ADMINISTRATES, ANY, "topic", "group"),
	ROW(INVOKE_BROKER_TO_GET_CONSUMER_STATUS, admin_on_consumer_status, ADMINISTRATES, ANY,
	    "topic", "group"),
	ROW(QUERY_TOPIC_CONSUME_BY_WHO, admin_on_who_consumes, ADMINISTRATES, ANY, "topic", NULL),
	ROW(QUERY_TOPICS_BY_CONSUMER, admin_on_topics_of_group, ADMINISTRATES, ANY, NULL, "group"),
	ROW(INVOKE_BROKER_TO_RESET_OFFSET, admin_on_reset_offset, ADMINISTRATES, AT_SLAVE, "topic",
	    "group"),
	ROW(QUERY_CORRECTION_OFFSET, offset_on_compare, ADMINISTRATES, ANY, "topic",
	    "compareGroup"),
	ROW(CLONE_GROUP_OFFSET, offset_on_copy, ADMINISTRATES, AT_SLAVE, "topic", "destGroup"),
	ROW(VIEW_BROKER_STATS_DATA, admin_on_stats_item, ADMINISTRATES, ANY, NULL, NULL),
	ROW(QUERY_CONSUME_QUEUE, admin_on_query_queue, ADMINISTRATES, ANY, "topic",
	    "consumerGroup"),

	ROW(UPDATE_BROKER_CONFIG, admin_on_update_config, ADMINISTRATES, ANY, NULL, NULL),
	ROW(GET_BROKER_CONFIG, admin_on_get_config, ADMINISTRATES, ANY, NULL, NULL),
	ROW(GET_BROKER_RUNTIME_INFO, admin_on_runtime_info, ADMINISTRATES, ANY, NULL, NULL),
	ROW(GET_COLD_DATA_FLOW_CTR_INFO, admin_on_cold_reads, ADMINISTRATES, ANY, NULL, NULL),
	ROW(CLEAN_EXPIRED_CONSUMEQUEUE, admin_on_clean_queues, ADMINISTRATES, ANY, NULL, NULL),
	ROW(CLEAN_UNUSED_TOPIC, admin_on_clean_queues, ADMINISTRATES, ANY, NULL, NULL),
	ROW(DELETE_EXPIRED_COMMITLOG, admin_on_delete_expired, ADMINISTRATES, ANY, NULL, NULL),

	OF(registrar, MOSAIC_CONTEST, registrar_on_contest, OF_NODES, ANY, NULL, NULL),
	ROW(MOSAIC_GET_TABLE_COPY, ha_on_table_copy, OF_NODES, ANY, NULL, NULL),
	ROW(GET_BROKER_HA_STATUS, ha_on_status, OF_NODES, ANY, NULL, NULL),
	ROW(MOSAIC_HAND_OVER, ha_on_hand_over, ADMINISTRATES, ANY, NULL, NULL),
	ROW(GET_BROKER_EPOCH_CACHE, ha_on_epochs, OF_NODES, ANY, NULL, NULL),
	ROW(EXCHANGE_BROKER_HA_INFO, ha_on_exchange, OF_NODES, ANY, NULL, NULL),
	ROW(RESET_MASTER_FLUSH_OFFSET, ha_on_reset_flushed, ADMINISTRATES, ANY, NULL, NULL),
	/* What a slave copies from its master; tools read it too. */
	ROW(GET_ALL_TOPIC_CONFIG, topic_on_get_all, OF_NODES, ANY, NULL, NULL),
	ROW(GET_ALL_SUBSCRIPTIONGROUP_CONFIG, group_on_get_all, OF_NODES, ANY, NULL, NULL),
	ROW(GET_ALL_CONSUMER_OFFSET, offset_on_get_all, OF_NODES, ANY, NULL, NULL),
	ROW(GET_ALL_MESSAGE_REQUEST_MODE, mode_on_get_all, OF_NODES, ANY, NULL, NULL),
	OF(timers, GET_TIMER_CHECK_POINT, timers_on_checkpoint, OF_NODES, ANY, NULL, NULL),
	OF(timers, GET_TIMER_METRICS, timers_on_metrics, OF_NODES, ANY, NULL, NULL),
	ROW(GET_ALL_DELAY_OFFSET, offset_on_get_delays, OF_NODES, ANY, NULL, NULL),
};
/* clang-format on */
const uint32_t broker_n_rows = ARRAY_LEN(broker_rows);

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import com.alibaba.fastjson.JSON;
import org.apache.rocketmq.client.producer.*;
import org.apache.rocketmq.common.message.*;

/**
 * StoreMessages NAMESRV BROKER_NAME: fills the small store, and prints one line of JSON for each single message.
 * All bodies and IDs are fixed, so each capture has its records at the same commit log offsets.
 */
public class StoreMessages {
    static final String LONG_TOPIC = "StLong" + "x".repeat(74);
    static final Random random = new Random(1);
    static final TransactionMQProducer producer = new TransactionMQProducer("PG_STORE");
    static String brokerName;
    static int count;

    static Message message(String topic, int length) {
        byte[] body = new byte[length];
        random.nextBytes(body);
        Message message = new Message(topic, "Tag" + count % 3, "key" + count % 7, count % 5, body, true);
        if (count % 4 == 1)
            message.putUserProperty("city", "Z\u00fcrich");
        MessageAccessor.putProperty(message, MessageConst.PROPERTY_UNIQ_CLIENT_MESSAGE_ID_KEYIDX, "%032X".formatted(++count));
        return message;
    }

    static void send(String kind, Message message, int queueId) throws Exception {
        SendResult result = producer.send(message, new MessageQueue(message.getTopic(), brokerName, queueId));
        Map<String, Object> sent = new TreeMap<>(Map.of("kind", kind, "topic", message.getTopic(), "queueId", queueId,
            "queueOffset", result.getQueueOffset(), "offsetMsgId", result.getOffsetMsgId(), "flag", message.getFlag(),
            "properties", message.getProperties()));
        if (kind.equals("normal"))
            sent.put("bodyHex", HexFormat.of().formatHex(message.getBody()));
        System.out.println(JSON.toJSONString(sent));
    }

    /** Of every five messages, two go to each queue of StA and one to the long topic. */
    static void sendSingles() throws Exception {
        for (int i = 0; i < 45; i++) {
            Message message = message(i % 5 == 4 ? LONG_TOPIC : "StA", 140 + i * 173 % 760);
            int queueId = i % 5 == 4 ? 0 : i % 5 % 2;
            if (i == 43)
                continue; // the batch and the transaction complete queue 1
            if (i == 6) {
                message.setDelayTimeLevel(18);
                send("delayed", message, queueId);
            } else if (i % 8 == 7) {
                message.setBody("compressible ".repeat(400).getBytes(StandardCharsets.UTF_8));
                send("compressed-by-client", message, queueId);
            } else {
                send("normal", message, queueId);
            }
        }
    }

    static void sendBatch() throws Exception {
        List<Message> messages = new ArrayList<>();
        while (messages.size() < 3)
            messages.add(message("StA", 100));
        MessageBatch batch = MessageBatch.generateFromList(messages);
        MessageAccessor.putProperty(batch, MessageConst.PROPERTY_UNIQ_CLIENT_MESSAGE_ID_KEYIDX, "%032X".formatted(++count));
        batch.setBody(batch.encode());
        producer.send((Message) batch, new MessageQueue("StA", brokerName, 1));
    }

    /** sendMessageInTransaction() cannot choose the queue, so this repeats its two steps. */
    static void sendTransaction(int queueId, LocalTransactionState outcome) throws Exception {
        Message message = message("StA", 100);
        MessageAccessor.putProperty(message, MessageConst.PROPERTY_TRANSACTION_PREPARED, "true");
        MessageAccessor.putProperty(message, MessageConst.PROPERTY_PRODUCER_GROUP, producer.getProducerGroup());
        SendResult result = producer.send(message, new MessageQueue("StA", brokerName, queueId));
        producer.getDefaultMQProducerImpl().endTransaction(message, result, outcome, null);
    }

    public static void main(String[] args) throws Exception {
        brokerName = args[1];
        producer.setNamesrvAddr(args[0]);
        producer.setSendMsgTimeout(120000);
        producer.setMqClientApiTimeout(120000);
        producer.start();
        sendSingles();
        sendBatch();
        sendTransaction(0, LocalTransactionState.UNKNOW);
        sendTransaction(1, LocalTransactionState.COMMIT_MESSAGE);
        producer.shutdown();
        System.exit(0);
    }
}

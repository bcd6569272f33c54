import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.apache.rocketmq.client.ClientConfig;
import org.apache.rocketmq.client.consumer.*;
import org.apache.rocketmq.client.consumer.listener.*;
import org.apache.rocketmq.client.producer.*;
import org.apache.rocketmq.client.utils.MessageUtil;
import org.apache.rocketmq.common.TopicConfig;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.*;
import org.apache.rocketmq.remoting.RPCHook;
import org.apache.rocketmq.remoting.netty.NettyClientConfig;
import org.apache.rocketmq.remoting.netty.NettyRemotingClient;
import org.apache.rocketmq.remoting.protocol.RemotingCommand;
import org.apache.rocketmq.remoting.protocol.RequestCode;
import org.apache.rocketmq.remoting.protocol.SerializeType;
import org.apache.rocketmq.remoting.protocol.subscription.SubscriptionGroupConfig;
import org.apache.rocketmq.tools.admin.DefaultMQAdminExt;

/**
 * Clients NAMESRV BROKER: uses each kind of producer and consumer, prints "ready", and then runs the mqadmin commands
 * of its input while they are still connected. tests/unit/broker/vector_scene.h knows the names of the topics and groups.
 */
public class Clients {
    static final int WAIT_MS = 120000;
    static final MessageQueue QUEUE = new MessageQueue("VecTopic", "vec-a", 0);
    static String namesrv, broker;

    static class BinaryHeaders implements RPCHook {
        public void doBeforeRequest(String address, RemotingCommand request) {
            request.setSerializeTypeCurrentRPC(SerializeType.ROCKETMQ);
        }

        public void doAfterResponse(String address, RemotingCommand request, RemotingCommand response) {}
    }

    /** The address is only a part of the client's ID. It replaces that of this machine. */
    static <T extends ClientConfig> T named(String instance, T client) {
        client.setNamesrvAddr(namesrv);
        client.setClientIP("192.0.2.2");
        client.setInstanceName(instance);
        client.setMqClientApiTimeout(WAIT_MS);
        return client;
    }

    static void await(String what, CountDownLatch latch) throws InterruptedException {
        if (!latch.await(WAIT_MS, TimeUnit.MILLISECONDS))
            throw new IllegalStateException("waited in vain for " + what);
    }

    static void atExit(Runnable action) {
        Runtime.getRuntime().addShutdownHook(new Thread(action));
    }

    static Message message(String topic, String tag) {
        Message message = new Message(topic, tag, "K1", ("body of " + tag).getBytes());
        message.putUserProperty("a", "1");
        return message;
    }

    static void define() throws Exception {
        DefaultMQAdminExt admin = named("admin", new DefaultMQAdminExt(WAIT_MS));
        admin.start();
        for (String topic : List.of("VecTopic", "VecReq", "VecPop"))
            admin.createAndUpdateTopicConfig(broker, new TopicConfig(topic, 4, 4, 6));
        SubscriptionGroupConfig group = new SubscriptionGroupConfig();
        group.setGroupName("CG_VEC_POP");
        admin.createAndUpdateSubscriptionGroupConfig(broker, group);
        admin.setMessageRequestMode(broker, "VecPop", "CG_VEC_POP", MessageRequestMode.POP, 8, WAIT_MS);
        admin.shutdown();
    }

    static DefaultMQProducer producer(String instance, RPCHook hook) throws Exception {
        DefaultMQProducer producer = named(instance, new DefaultMQProducer("PG_VEC", hook));
        producer.setSendMsgTimeout(WAIT_MS);
        producer.start();
        atExit(producer::shutdown);
        return producer;
    }

    static void send(DefaultMQProducer producer) throws Exception {
        for (int i = 0; i < 12; i++) {
            producer.send(message("VecTopic", i % 3 == 0 ? "TagB" : "TagA"), new MessageQueue("VecTopic", "vec-a", i % 4));
            producer.send(message("VecPop", "TagA"), new MessageQueue("VecPop", "vec-a", i % 4));
        }
        producer.sendOneway(message("VecTopic", "TagA"), QUEUE);
        producer.send(List.of(message("VecTopic", "TagA"), message("VecTopic", "TagB")), QUEUE);
        producer.send(new Message("VecTopic", "TagA", "compressible ".repeat(400).getBytes()), QUEUE);
        Message delayed = message("VecTopic", "Delayed"), timer = message("VecTopic", "Timer"), recalled = message("VecTopic", "Recalled");
        delayed.setDelayTimeLevel(1);
        timer.setDelayTimeSec(1);
        recalled.setDelayTimeSec(600);
        producer.send(delayed, QUEUE);
        producer.send(timer, QUEUE);
        producer.recallMessage("VecTopic", producer.send(recalled, QUEUE).getRecallHandle());
    }

    static void transact() throws Exception {
        CountDownLatch checked = new CountDownLatch(1);
        TransactionMQProducer producer = named("transactions", new TransactionMQProducer("PG_VEC_TX"));
        producer.setSendMsgTimeout(WAIT_MS);
        producer.setTransactionListener(new TransactionListener() {
            public LocalTransactionState executeLocalTransaction(Message message, Object outcome) {
                return (LocalTransactionState) outcome;
            }

            public LocalTransactionState checkLocalTransaction(MessageExt message) {
                checked.countDown();
                return LocalTransactionState.COMMIT_MESSAGE;
            }
        });
        producer.start();
        atExit(producer::shutdown);
        for (LocalTransactionState outcome : LocalTransactionState.values())
            producer.sendMessageInTransaction(message("VecTopic", "TagA"), outcome);
        await("the check of a transaction", checked);
    }

    static DefaultMQPushConsumer consumer(String instance, String group) {
        DefaultMQPushConsumer consumer = named(instance, new DefaultMQPushConsumer(group));
        consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
        consumer.setConsumeThreadMin(1);
        atExit(consumer::shutdown);
        return consumer;
    }

    /** One message fails twice: it becomes a retry, and then a dead letter. */
    static void push() throws Exception {
        CountDownLatch awaited = new CountDownLatch(3);
        DefaultMQPushConsumer consumer = consumer("c4", "CG_VEC");
        consumer.subscribe("VecTopic", "TagA || TagB || Delayed || Timer");
        consumer.registerMessageListener((MessageListenerConcurrently) (messages, context) -> {
            MessageExt message = messages.get(0);
            if (message.getTags().startsWith("Tag"))
                return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
            awaited.countDown();
            context.setDelayLevelWhenNextConsume(message.getReconsumeTimes() == 0 ? 1 : -1);
            return message.getTags().equals("Timer") ? ConsumeConcurrentlyStatus.CONSUME_SUCCESS : ConsumeConcurrentlyStatus.RECONSUME_LATER;
        });
        consumer.start();
        await("the timer, the delayed message and its retry", awaited);
    }

    static void pushInOrderWithSql() throws Exception {
        CountDownLatch received = new CountDownLatch(12);
        DefaultMQPushConsumer consumer = consumer("orderly", "CG_VEC_SQL");
        consumer.subscribe("VecTopic", MessageSelector.bySql("a = 1"));
        consumer.registerMessageListener((MessageListenerOrderly) (messages, context) -> {
            received.countDown();
            return ConsumeOrderlyStatus.SUCCESS;
        });
        consumer.start();
        await("ordered messages", received);
    }

    static void pop() throws Exception {
        CountDownLatch received = new CountDownLatch(12);
        DefaultMQPushConsumer consumer = consumer("pop", "CG_VEC_POP");
        consumer.setClientRebalance(false);
        consumer.subscribe("VecPop", "*");
        consumer.registerMessageListener((MessageListenerConcurrently) (messages, context) -> {
            received.countDown();
            boolean fails = messages.get(0).getQueueId() == 0 && messages.get(0).getQueueOffset() == 0;
            return fails ? ConsumeConcurrentlyStatus.RECONSUME_LATER : ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
        });
        consumer.start();
        await("popped messages", received);
    }

    /** A binary header has 16 bits for the code, so the broker receives these pops with an unknown one. */
    static void popWithBinaryHeaders() throws Exception {
        NettyRemotingClient client = new NettyRemotingClient(new NettyClientConfig());
        client.registerRPCHook(new BinaryHeaders());
        client.start();
        atExit(client::shutdown);
        for (int code : new int[] {RequestCode.POP_MESSAGE, RequestCode.ACK_MESSAGE, RequestCode.BATCH_ACK_MESSAGE})
            client.invokeSync(broker, RemotingCommand.createRequestCommand(code, null), WAIT_MS);
    }

    static void pull() throws Exception {
        DefaultLitePullConsumer consumer = named("lite", new DefaultLitePullConsumer("CG_VEC_LP", new BinaryHeaders()));
        consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
        consumer.subscribe("VecTopic", "*");
        consumer.start();
        atExit(consumer::shutdown);
        if (consumer.poll(WAIT_MS).isEmpty())
            throw new IllegalStateException("waited in vain for pulled messages");
        consumer.commit();
        consumer.offsetForTimestamp(QUEUE, 1L);
    }

    static void requestAndReply(DefaultMQProducer producer) throws Exception {
        DefaultMQPushConsumer consumer = consumer("replier", "CG_VEC_RR");
        consumer.subscribe("VecReq", "*");
        consumer.registerMessageListener((MessageListenerConcurrently) (messages, context) -> {
            try {
                producer.send(MessageUtil.createReplyMessage(messages.get(0), "pong".getBytes()));
            } catch (Exception e) {
                e.printStackTrace();
            }
            return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
        });
        consumer.start();
        CountDownLatch replied = new CountDownLatch(1);
        producer.request(message("VecReq", "TagA"), new RequestCallback() {
            public void onSuccess(Message reply) {
                if (reply != null) // 5.3.3 also calls this when the send is acknowledged
                    replied.countDown();
            }

            public void onException(Throwable e) {
                e.printStackTrace();
            }
        }, WAIT_MS);
        await("the reply", replied);
    }

    public static void main(String[] args) {
        namesrv = args[0];
        broker = args[1];
        try {
            define();
            DefaultMQProducer producer = producer("json", null);
            send(producer);
            send(producer("binary", new BinaryHeaders()));
            push();
            pushInOrderWithSql();
            pop();
            popWithBinaryHeaders();
            pull();
            requestAndReply(producer);
            transact();
        } catch (Exception e) {
            e.printStackTrace();
            System.exit(1);
        }
        System.out.println("ready");
        Shell.main(args);
    }
}

package io.github.serfhandler.service.replication;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.util.Sha256;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.Map;
import java.util.SortedMap;
import java.util.StringJoiner;
import java.util.TreeMap;

/**
 * The service record of a simulated node. Each service has an ID, a check, four tags and three
 * metadata entries, one of which is unique. This class is in the package of the records because
 * they are not public. Confined to one thread.
 */
public final class SimulatedNode {
  /** The number of services of each node. */
  public static final int SERVICES = 30;

  private static final int NAMES = 300;
  private static final int MAX_SVC_TAG = 410;
  private static final String WORKS = "\"state\":\"works\"";
  private static final String SERVICE =
      """
      {"entries":[{"checks":[{"id":"service:%1$s","name":"Service '%2$s' check","status":"passing",\
      "type":"ttl"}],"id":"%1$s"}],"meta":{"commit":"%3$s","team":"checkout","version":"1.4.2"},\
      %4$s,"tags":["v1.4.2","http","env=prod","traefik.enable=true"]}\
      """;

  private final String product;
  private final int number;
  private final StringJoiner svc = new StringJoiner(",");
  private NodeRecord record;
  private int changes;

  /** Creates the node with this number, all of whose services belong to one product. */
  public SimulatedNode(int number, String product) {
    this.number = number;
    this.product = product;
    SortedMap<String, String> services = new TreeMap<>();
    for (int i = 0; i < SERVICES; i++) {
      String random = hex(name() + "/" + i);
      boolean isInTags = svc.length() + endpoint(i).length() < MAX_SVC_TAG;
      if (isInTags) {
        svc.add(endpoint(i));
      }
      services.put(
          endpoint(i),
          SERVICE.formatted(
              service(i) + "-" + random.substring(0, 12),
              service(i),
              random.substring(12, 20),
              isInTags ? WORKS + ",\"svc\":true" : WORKS));
    }
    record = new NodeRecord(name(), NodeRecord.secretHash("0"), services);
  }

  private static String hex(String text) {
    return HexFormat.of().formatHex(Sha256.of(text.getBytes(UTF_8)));
  }

  public String name() {
    return "node" + number;
  }

  /** Returns the name of one of the node's services. */
  public String service(int index) {
    return "orders-api-" + (number * SERVICES + index) % NAMES;
  }

  private String endpoint(int index) {
    return product + "/" + service(index) + ":" + (10_000 + index);
  }

  /** Returns the node's Serf tags. */
  public Map<String, String> tags() {
    return Map.of("products", product, "svc", svc.toString(), "record", record.hash());
  }

  /** Saves the record as a daemon does that has received it. */
  public void save(Path confDir) throws IOException {
    Path folder = Files.createDirectories(RecordFiles.folder(confDir));
    Files.writeString(folder.resolve(hex(name()).substring(0, 16) + ".json"), record.jsonText());
  }

  /** Lets a service fail, and returns the direct message that announces it. */
  public byte[] fail(int index) {
    SortedMap<String, String> services = new TreeMap<>(record.services());
    services.computeIfPresent(
        endpoint(index),
        (endpoint, text) -> text.replace(WORKS, "\"reason\":\"timeout\",\"state\":\"fails\""));
    NodeRecord before = record;
    String secret = String.valueOf(changes++);
    record = new NodeRecord(name(), NodeRecord.secretHash(String.valueOf(changes)), services);
    return RecordMessage.write(before.changeTo(record, secret));
  }
}

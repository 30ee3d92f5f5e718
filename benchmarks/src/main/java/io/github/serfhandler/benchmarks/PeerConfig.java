package io.github.serfhandler.benchmarks;

import io.github.serfhandler.benchmarks.report.Figures;
import io.github.serfhandler.benchmarks.report.Report;
import io.github.serfhandler.testkit.EtcdNode;
import io.github.serfhandler.testkit.SerfCluster;
import io.github.serfhandler.testkit.SerfNode;
import io.github.serfhandler.testkit.SerfOptions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * {@code watch etcd} and {@code agent} compared with confd on the same etcd, with ten keys in ten
 * files. The node of the watcher reads etcd, as confd does on every node. A second node receives
 * the changes by gossip. Confined to one thread.
 */
final class PeerConfig {
  private static final int KEYS = 10;
  private static final String OURS = "/ours/p/key";
  private static final String THEIRS = "/theirs/p/key";

  private final Path folder;
  private final Report report;
  private final Path confd;

  PeerConfig(Path folder, Report report, Path confd) {
    this.folder = folder;
    this.report = report;
    this.confd = confd;
  }

  void run() throws IOException, InterruptedException {
    try (SerfCluster cluster = SerfCluster.create();
        EtcdNode etcd = EtcdNode.start(Files.createDirectory(folder.resolve("store")))) {
      EtcdWrites puts = new EtcdWrites(etcd.endpoint());
      for (int key = 0; key < KEYS; key++) {
        puts.put(Map.of(OURS + key, value(key, "first"), THEIRS + key, value(key, "first")));
      }
      List<SerfNode> nodes = cluster.startJoined(List.of(member("node1"), member("node2")));
      try (MeasuredProcess near = agent(nodes.get(0));
          MeasuredProcess far = agent(nodes.get(1));
          MeasuredProcess watcher = watch(nodes.get(0), etcd);
          MeasuredProcess peer = confd(etcd)) {
        List<MeasuredProcess> programs = List.of(near, far, watcher, peer);
        for (int key = 0; key < KEYS; key++) {
          double[] unused =
              Watched.await(
                  programs,
                  List.of(ours("node1", key), ours("node2", key), theirs(key)),
                  "\"first\"",
                  System.nanoTime());
        }
        changes(puts, programs);
        String ours = "serf-handler agent, 10 keys";
        Load load =
            new Load(report)
                .of(ours, near.pid())
                .of("serf-handler watch etcd, 10 keys", watcher.pid())
                .of("confd, 10 keys", peer.pid())
                .of("serf agent between", nodes.get(0).pid())
                .of("etcd, backend of both", etcd.pid());
        load.idle();
        report.ratio(
            "memory: serf-handler agent beside confd",
            load.memory(ours),
            load.memory("confd, 10 keys"),
            Double.NaN);
      }
    }
  }

  private void changes(EtcdWrites puts, List<MeasuredProcess> programs)
      throws IOException, InterruptedException {
    List<Double> far = new ArrayList<>();
    Peers.Side ours =
        number -> {
          int key = number % KEYS;
          long begin = System.nanoTime();
          puts.put(Map.of(OURS + key, value(key, "row" + number)));
          double[] millis =
              Watched.await(
                  programs,
                  List.of(ours("node1", key), ours("node2", key)),
                  "\"row" + number + "\"",
                  begin);
          far.add(millis[1]);
          return millis[0];
        };
    Peers.Side theirs =
        number -> {
          int key = number % KEYS;
          long begin = System.nanoTime();
          puts.put(Map.of(THEIRS + key, value(key, "row" + number)));
          return Watched.await(programs, List.of(theirs(key)), "\"row" + number + "\"", begin)[0];
        };
    double[][] millis = Peers.rotate(report.rounds(20, 100), List.of(ours, theirs));
    report.note(
        "ten keys of 100 bytes, a file each, put by etcd's JSON gateway, etcd alone; confd with"
            + " -watch, one resource a key; watch etcd with --keys, both serf-handler's with"
            + " defaults. Between watch etcd and each agent is Serf (profile lan): the agent on the"
            + " watcher's node gets the change from their common Serf agent, the other by gossip");
    Figures near = new Figures(millis[0]);
    Figures peer = new Figures(millis[1]);
    report.add("put -> file, watch etcd and agent on its node", "ms", near);
    report.add("put -> file, watch etcd and agent on another node", "ms", Figures.of(far));
    report.add("put -> file, confd", "ms", peer);
    report.ratio("configuration: serf-handler beside confd, one node", near, peer, Double.NaN);
  }

  private static SerfOptions member(String name) {
    return SerfOptions.named(name).withProfile("lan").withTag("products", "p");
  }

  private static String value(int key, String change) {
    return EtcdFigures.value(key, change);
  }

  private Path ours(String node, int key) {
    return folder.resolve(node).resolve("p").resolve("key" + key + ".json");
  }

  private Path theirs(int key) {
    return folder.resolve("theirs").resolve("key" + key + ".json");
  }

  private MeasuredProcess agent(SerfNode node) throws IOException {
    return MeasuredProcess.start(
        folder,
        "agent",
        "--rpc-addr=" + node.rpcAddr(),
        "--conf-dir=" + folder.resolve(node.name()));
  }

  private MeasuredProcess watch(SerfNode node, EtcdNode etcd) throws IOException {
    return MeasuredProcess.start(
        folder,
        "watch",
        "etcd",
        "--endpoints=" + etcd.endpoint(),
        "--keys=/ours/PRODUCT/KEY",
        "--rpc-addr=" + node.rpcAddr(),
        "--conf-dir=" + folder.resolve("watch"));
  }

  private MeasuredProcess confd(EtcdNode etcd) throws IOException {
    Path settings = folder.resolve("confd");
    Path resources = Files.createDirectories(settings.resolve("conf.d"));
    Path templates = Files.createDirectories(settings.resolve("templates"));
    Files.createDirectories(folder.resolve("theirs"));
    for (int key = 0; key < KEYS; key++) {
      Files.writeString(
          resources.resolve("key" + key + ".toml"),
          """
          [template]
          src = "key%d.tmpl"
          dest = "%s"
          keys = ["%s"]
          """
              .formatted(key, theirs(key), THEIRS + key));
      Files.writeString(
          templates.resolve("key" + key + ".tmpl"), "{{ getv \"" + THEIRS + key + "\" }}\n");
    }
    return MeasuredProcess.start(
        folder,
        List.of(
            confd.toString(),
            "-backend=etcd",
            "-node=" + etcd.endpoint(),
            "-watch",
            "-confdir=" + settings,
            "-config-file=" + settings.resolve("confd.toml"),
            "-log-level=warn"));
  }
}

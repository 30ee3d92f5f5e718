package io.github.serfhandler.app.commands.service;

import io.github.serfhandler.app.cli.Command;
import io.github.serfhandler.app.cli.ExitStatus;
import io.github.serfhandler.app.cli.FailedException;
import io.github.serfhandler.app.cli.Invocation;
import io.github.serfhandler.app.cli.Rows;
import io.github.serfhandler.app.control.AgentClient;
import io.github.serfhandler.app.doctor.StartingAgent;
import io.github.serfhandler.catalog.Listing;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.cluster.status.InstanceState;
import io.github.serfhandler.json.JsonArray;
import io.github.serfhandler.json.JsonException;
import io.github.serfhandler.json.JsonValue;
import io.github.serfhandler.json.internal.Json;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.service.registry.ServiceMonitor;
import io.github.serfhandler.util.Names;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** {@code checks}: prints the services of this node and their health. Stateless. */
public final class ChecksCommand {
  /** Maximum length of a reason in the table, in characters. */
  private static final int MAX_REASON = 100;

  private ChecksCommand() {}

  public static Command command() {
    return new Command("checks", "shows the health of this node's services", ChecksCommand::run)
        .options(Rows.FORMAT)
        .settings("conf_dir");
  }

  private static int run(Invocation invocation) {
    AgentClient agent = new AgentClient(invocation.settings());
    StartingAgent.await(invocation.settings(), agent);
    boolean isJson = invocation.value(Rows.FORMAT);
    Rows rows = new Rows("service", "status", "since", "checks", "reason", "name").optional("name");
    boolean isCurrent = agent.isRunning();
    boolean hasWarning = false;
    List<String> unverified = new ArrayList<>();
    try {
      Optional<JsonValue> status = agent.status(ServiceMonitor.STATUS_FILE);
      if (status.isPresent()) {
        for (JsonValue service : status.get().required("services").asArray()) {
          add(rows, service, isCurrent, isJson);
          hasWarning |= service.required("status").asText().equals("warning");
          if (Json.toList(service.required("checks"), one -> Json.isTrue(one, "any_certificate"))
              .contains(true)) {
            unverified.add(service.required("service").asText());
          }
        }
        String problem = status.get().required("problem").asText();
        if (!problem.isEmpty()) {
          invocation.warn(problem);
        }
      }
    } catch (JsonException e) {
      throw new FailedException(
          agent.file(ServiceMonitor.STATUS_FILE)
              + " is damaged: "
              + e.getMessage()
              + "; delete the file");
    }
    rows.print(invocation);
    if (isCurrent && hasWarning) {
      // Status 1 is only a warning, but many programs, such as grep, use it when a service is down.
      invocation.note(
          "An instance whose check reports a warning stays in rotation. To take it"
              + " out, add \"warning: fails\" to the check, or make the check critical (exit"
              + " status 2 for a program).");
    }
    if (!isJson && !unverified.isEmpty()) {
      invocation.note(
          "A check of %s accepts any certificate, even an expired one. To verify it, add \"tls_verify: on\" to the check, or \"tls_skip_verify\": false in Consul's format."
              .formatted(Names.of(unverified)));
    }
    agent.timeoutWarning().ifPresent(invocation::warn);
    if (!isCurrent) {
      invocation.warn(agent.notRunningWarning());
    } else if (rows.isEmpty()) {
      invocation.note(
          "this node checks no services; define them in the setting services, or"
              + " register them through the HTTP API");
    }
    return ExitStatus.DONE;
  }

  /**
   * Adds the row for a service. A table shows only the number of checks and shortens a long reason.
   */
  private static void add(Rows rows, JsonValue service, boolean isCurrent, boolean isJson) {
    JsonArray checks = service.required("checks").asArray();
    String status =
        service.required("drained").asBoolean() ? "drained" : service.required("status").asText();
    String reason = service.required("reason").asText();
    for (JsonValue check : checks) {
      String problem = check.required("problem").asText();
      if (!problem.isEmpty()) {
        reason = "check " + check.required("id").asText() + ": " + problem;
      } else if (status.equals("pending") && check.required("status").asText().equals("critical")) {
        // The check's output explains why the service has not returned from a drain.
        reason = check.required("output").asText();
      }
    }
    String shown = status;
    if (!isJson) {
      shown = InstanceState.ofLocal(service).word();
      reason = status.equals("warning") ? "warning: " + reason : reason;
    }
    String id = service.required("id").asText();
    String endpoint = service.required("service").asText();
    boolean isContainer = service.required("source").asText().equals("docker");
    boolean hasName = !LocalService.isNode(id) && !("/" + endpoint + ":").contains("/" + id + ":");
    rows.add(
        endpoint,
        isCurrent ? shown : "unknown",
        service.required("since").asText(),
        isJson ? checks : checks.size(),
        isCurrent ? (isJson ? reason : SafeText.shorten(reason, MAX_REASON)) : "was " + shown,
        isContainer ? Listing.nameOf(id) : hasName ? id : null);
  }
}

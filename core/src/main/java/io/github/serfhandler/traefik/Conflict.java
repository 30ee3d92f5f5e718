package io.github.serfhandler.traefik;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.Problem.Severity;
import io.github.serfhandler.problem.ProblemCode;

/**
 * A fault of a variant's labels that shows only beside those of other instances. Immutable.
 *
 * @param subject the label or service, as the message names it
 * @param other the variant that it conflicts with
 */
record Conflict(Fault fault, String subject, Variant other) {
  private static final String UPDATE =
      "finish the update, so that all replicas have the same labels";
  private static final String NAME =
      "give each application its own rule, service name and label SERVICE_NAME";

  /** The types of conflict, worst first. A reason takes the subject and the other instance. */
  enum Fault {
    UNPROTECTED(
        "gets no requests",
        "%s, which %s has",
        UPDATE + "; other applications need their own names"),
    AMBIGUOUS(
        "gets no requests",
        "%s claims the same requests as %s, which is another application",
        "change one of the rules; replicas need the same router and service names"),
    SHARED(
        "gets no requests",
        "it uses %s, as %s does for another application",
        "give the service a unique name in each application"),
    UNRESOLVED(
        "gets no requests",
        "it uses %s, which %s and another instance define differently",
        "give each definition a unique name, or keep one, for example in Traefik's file provider"),
    UNDEFINED(
        "has a router that Traefik cannot use",
        "no instance in rotation defines %s",
        "start the container that defines it, or append its provider to the name, as in NAME@file"),
    SAME_RULE(
        "may get no requests",
        "%s claims the same requests as %s",
        "change one of the rules, or set a priority"),
    MIXED(
        "shares its service with another application",
        "%s also contains %s, whose image, project or rules differ",
        NAME + "; replicas need the same ones"),
    DIFFERENT("differs from its replicas", "%s is different in %s", UPDATE + ", or " + NAME),
    UNCHECKED(
        "runs without Traefik's health check",
        "%s is published at different ports, and Traefik accepts only one",
        "replace the healthcheck labels with Docker's HEALTHCHECK, or publish a fixed port"),
    RENAMED(
        "has another name in Traefik",
        "%s also belongs to %s, so both names get a suffix",
        "choose a unique name, in particular if Traefik's own files refer to it");

    private final String text;
    private final String reason;
    private final String remedy;

    Fault(String text, String reason, String remedy) {
      this.text = text;
      this.reason = reason;
      this.remedy = remedy;
    }
  }

  Problem problem(Severity severity, String container, String otherInstance) {
    return Problem.of(
            severity, ProblemCode.ROUTE_CONFLICT, "the container " + container + " " + fault.text)
        .because(SafeText.escape(fault.reason.formatted(subject, otherInstance)))
        .fix(fault.remedy);
  }
}

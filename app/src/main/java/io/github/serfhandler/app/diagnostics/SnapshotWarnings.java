package io.github.serfhandler.app.diagnostics;

import com.google.errorprone.annotations.FormatMethod;
import io.github.serfhandler.app.handlers.HandlerSources;
import io.github.serfhandler.app.settings.FileSetting;
import io.github.serfhandler.app.settings.Setting;
import io.github.serfhandler.app.settings.Settings;
import io.github.serfhandler.app.settings.SettingsTable;
import io.github.serfhandler.catalog.NameRules;
import io.github.serfhandler.catalog.Node;
import io.github.serfhandler.catalog.ProductSubscription;
import io.github.serfhandler.catalog.ServiceRegistration;
import io.github.serfhandler.catalog.Snapshot;
import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.config.PublishedConfig;
import io.github.serfhandler.config.validation.KeyPattern;
import io.github.serfhandler.config.validation.Rule;
import io.github.serfhandler.files.FileSpec;
import io.github.serfhandler.files.FileStore;
import io.github.serfhandler.handler.ScriptSpec;
import io.github.serfhandler.handler.SerfHandlerProxy;
import io.github.serfhandler.haproxy.ConnectionMonitor;
import io.github.serfhandler.problem.Problem;
import io.github.serfhandler.problem.ProblemCode;
import io.github.serfhandler.render.ServiceName;
import io.github.serfhandler.schedule.Input;
import io.github.serfhandler.schedule.Tracked;
import io.github.serfhandler.service.definition.LocalService;
import io.github.serfhandler.template.TemplateRenderer;
import io.github.serfhandler.util.Names;
import io.github.serfhandler.util.advice.NameSuggestions;
import java.time.Clock;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Finds products, services and roles that are named in the settings but do not exist in the
 * cluster, and services that generated files omit. Confined to one thread.
 */
public final class SnapshotWarnings implements Function<Snapshot, List<String>> {
  /** The valid last components of a service tag, {@code PRODUCT.SERVICE.WORD}. */
  private static final List<String> SERVICE_TAGS =
      List.of("service_port", "addr", "weight", "check");

  /** The valid node tags, plus common mistakes for {@code svc}. */
  private static final List<String> NODE_TAGS = List.of("products", "svc", "service", "services");

  private final Settings settings;
  private final List<FileSpec> files;
  private final Map<String, String> classRoles;

  /** The services that have had an instance since startup. */
  private final Set<String> seen = new HashSet<>();

  /**
   * The products that any node has had since startup; {@code roles} is the equivalent for roles.
   * They are kept because their last node may have failed or changed.
   */
  private final Set<String> products = new TreeSet<>();

  private final Set<String> roles = new TreeSet<>(Set.of(SerfHandlerProxy.DEFAULT));

  private @Nullable Snapshot last;
  private List<Set<String>> lastRequested = List.of();
  private Set<String> warnings = Set.of();
  private final Tracked<List<Problem>> omissions = new Tracked<>(List.of());

  /** Checks these settings and the files that they describe. */
  public SnapshotWarnings(Settings settings, List<FileSpec> files) {
    this.settings = settings;
    this.files = List.copyOf(files);
    this.classRoles = HandlerSources.review(settings).roles();
  }

  /** Returns one line for each problem, with a remedy. */
  @Override
  @SuppressWarnings("ReferenceEquality") // An unchanged snapshot is the same object.
  public List<String> apply(Snapshot snapshot) {
    List<Set<String>> requested = files.stream().map(file -> file.renderer().requested()).toList();
    if (snapshot != last || !requested.equals(lastRequested)) {
      last = snapshot;
      lastRequested = requested;
      warnings = new LinkedHashSet<>();
      checkTag(snapshot);
      snapshot.catalog().node(snapshot.self()).ifPresent(self -> checkNode(self, snapshot));
      checkNames(snapshot);
      checkDown(snapshot);
    }
    return List.copyOf(warnings);
  }

  /**
   * Returns a note for each file that left out services in the last check, and a warning for each
   * file whose template seems to be meant for another tool. Also notes an HAProxy file that needs a
   * socket. Thread-safe.
   */
  public List<Problem> omissions() {
    List<Problem> found = new ArrayList<>(omissions.get());
    for (FileSpec file : files) {
      List<String> ofInput = file.renderer().inputWarnings();
      if (!ofInput.isEmpty()) {
        String origin = SafeText.escape(file.path().toString());
        found.add(
            Problem.warning(
                    ProblemCode.TEMPLATE_UNRENDERED, origin + " may be an unrendered template")
                .because(SafeText.escape(Names.of(ofInput, "; ", 1))));
      }
    }
    return found;
  }

  public Input omissionChanges() {
    List<Input> inputs = new ArrayList<>(List.of(omissions));
    for (FileSpec file : files) {
      if (file.renderer() instanceof TemplateRenderer template) {
        inputs.add(template.warningChanges());
      }
    }
    return Input.anyOf(inputs);
  }

  /** Returns only the warnings about products, services, roles and keys that the settings name. */
  public List<String> ofSettings(Snapshot snapshot) {
    warnings = new LinkedHashSet<>();
    last = null;
    checkNames(snapshot);
    return List.copyOf(warnings);
  }

  private void checkNames(Snapshot snapshot) {
    products.addAll(snapshot.catalog().products());
    snapshot.catalog().nodes().forEach(node -> roles.addAll(node.roles()));
    checkProducts(snapshot);
    checkServices(snapshot);
    checkRoles();
    checkRules();
    checkFiles(snapshot);
  }

  /**
   * Warns if the product of a local service looks misspelt. An unknown product alone is not a
   * mistake, since this may be its first instance.
   */
  private void checkServices(Snapshot snapshot) {
    Set<String> known = new TreeSet<>();
    for (Node node : snapshot.catalog().nodes()) {
      known.addAll(node.products());
    }
    for (LocalService service : settings.value(SettingsTable.SERVICES)) {
      String product = service.product();
      if (!product.isEmpty() && !known.contains(product)) {
        NameSuggestions.to(product, List.copyOf(known))
            .ifPresent(near ->
                warn(
                    "%s: %s: no node has the product %s%s",
                    settings.origin(SettingsTable.SERVICES),
                    service,
                    product,
                    NameSuggestions.suggestion(near)));
      }
    }
  }

  @FormatMethod
  private void warn(String format, Object... values) {
    warnings.add(format.formatted(values));
  }

  /**
   * Warns if the files still show products that only an earlier value of the products tag named.
   */
  private void checkTag(Snapshot snapshot) {
    Optional<Node> self = snapshot.catalog().node(snapshot.self());
    if (settings.get(SettingsTable.PRODUCTS).isPresent() || self.isEmpty()) {
      return;
    }
    String tag = self.get().tags().getOrDefault("products", "");
    Set<String> kept = new TreeSet<>(snapshot.subscription().products());
    self.get().products().forEach(kept::remove);
    if (!kept.isEmpty() && !NameRules.names(tag).contains(ProductSubscription.ALL)) {
      warn(
          "this node's Serf tag products is %s, so the generated files still include"
              + " %s; set the tag again, or use --products= if this node needs no product",
          tag.isBlank() ? "missing or empty" : "invalid: " + SafeText.quote(tag),
          String.join(":", kept));
    }
  }

  private void checkNode(Node self, Snapshot snapshot) {
    checkNodeTags(self);
    checkServiceTags(self);
    for (String product : self.products()) {
      if (snapshot.catalog().services(product).isEmpty()
          && snapshot.catalog().nodes().stream()
              .noneMatch(
                  node -> !node.name().equals(self.name()) && node.products().contains(product))) {
        // Warn only about differences in case: shop1 beside shop2 is not a mistake.
        for (String other : snapshot.catalog().products()) {
          if (other.equalsIgnoreCase(product) && !other.equals(product)) {
            warn(
                "this node's Serf tag products: no other node belongs to the product %s%s",
                product, NameSuggestions.suggestion(other));
          }
        }
      }
    }
  }

  /** Finds misspelt node tags, such as {@code product} and {@code service}. */
  private void checkNodeTags(Node self) {
    for (String tag : new TreeSet<>(self.tags().keySet())) {
      boolean hasServices = self.member().tag(tag).indexOf('/') > 0;
      NameSuggestions.to(tag.toLowerCase(Locale.ROOT), NODE_TAGS)
          .map(word -> word.equals("products") ? word : "svc")
          .filter(word -> !self.tags().containsKey(word) && word.equals("svc") == hasServices)
          .ifPresent(word -> warnOfTag(tag, word));
    }
  }

  private void warnOfTag(String tag, String meant) {
    warn(
        "the tag %s of this node has no effect%s",
        SafeText.escape(tag), NameSuggestions.suggestion(meant));
  }

  /** Finds misspelt service tags, such as {@code shop.web.wieght}. */
  private void checkServiceTags(Node self) {
    for (ServiceRegistration service : self.services()) {
      String prefix = service.product() + "." + service.service() + ".";
      for (String tag : new TreeSet<>(self.tags().keySet())) {
        if (tag.startsWith(prefix)) {
          NameSuggestions.to(tag.substring(prefix.length()), SERVICE_TAGS)
              .filter(word -> !self.tags().containsKey(prefix + word))
              .ifPresent(word -> warnOfTag(tag, prefix + word));
        }
      }
    }
  }

  private void checkProducts(Snapshot snapshot) {
    for (String product : settings.get(SettingsTable.PRODUCTS).orElse(List.of())) {
      boolean unused = isKnown(settings.origin(SettingsTable.PRODUCTS), product);
    }
    for (String product : settings.value(SettingsTable.OBSERVE)) {
      if (isKnown(settings.origin(SettingsTable.OBSERVE), product)
          && snapshot.catalog().products().contains(product)
          && snapshot.subscription().observed().contains(product)
          && !snapshot.catalog().services(product).contains(ProductSubscription.PUBLIC)) {
        warn(
            "%s: the product %s has no service named public, the only service that"
                + " observers see; to see all its services, subscribe to it with --products",
            settings.origin(SettingsTable.OBSERVE), product);
      }
    }
  }

  /** Returns whether any node belongs or has belonged to a product, and warns if not. */
  private boolean isKnown(Object origin, String product) {
    if (product.equals(ProductSubscription.ALL) || products.contains(product)) {
      return true;
    }
    warn(
        "%s: no node belongs to the product %s%s",
        origin, SafeText.escape(product), remedy(product, List.copyOf(products)));
    return false;
  }

  /**
   * Warns about handlers for a role that no node has. Another node's role is fine, because all
   * nodes may share the same settings.
   */
  private void checkRoles() {
    for (ScriptSpec script : settings.value(SettingsTable.HANDLERS_SCRIPTS)) {
      checkRole(SettingsTable.HANDLERS_SCRIPTS, script.name(), script.role());
    }
    classRoles.forEach((name, role) -> checkRole(SettingsTable.HANDLERS_DIR, name, role));
  }

  private void checkRole(Setting<?> setting, String handler, String list) {
    List<String> names = NameRules.parts(list);
    if (!names.isEmpty() && names.stream().noneMatch(roles::contains)) {
      warn(
          "%s: no node has the role %s, so %s never runs%s",
          settings.origin(setting),
          SafeText.escape(list),
          SafeText.escape(handler),
          remedy(list, List.copyOf(roles)));
    }
  }

  /**
   * Warns about rules that match no known product or have a misspelt key. Another node's product is
   * fine, because all nodes may share the same settings.
   */
  private void checkRules() {
    List<Rule> rules = settings.value(SettingsTable.CONFIG_RULES);
    if (rules.isEmpty()) {
      return;
    }
    List<String> keys = keys();
    String origin = settings.origin(SettingsTable.CONFIG_RULES) + ": the rule for ";
    for (Rule rule : rules) {
      KeyPattern match = rule.match();
      String name = SafeText.escape(match.toString());
      if (products.stream().noneMatch(match::matchesProduct)) {
        warn(
            "%s%s: no node belongs to a matching product%s",
            origin, name, remedy(match.product(), List.copyOf(products)));
      } else if (!keys.contains(match.toString()) && match.key().endsWith(".json")) {
        warn(
            "%s%s: key names do not end in .json; use %s",
            origin, name, name.substring(0, name.length() - ".json".length()));
      } else if (name.indexOf('*') < 0 && !keys.contains(name)) {
        String hint = NameSuggestions.hint(name, keys);
        if (!hint.isEmpty()) { // Without a similar name, the key may simply be published later.
          warn("%s%s: there is no such key%s", origin, name, hint);
        }
      }
    }
  }

  /** Returns the names of the configuration keys on this node. */
  private List<String> keys() {
    FileStore store = new FileStore(Clock.systemUTC(), notice -> {});
    return new PublishedConfig(settings.configDirs(), store).names();
  }

  private void checkDown(Snapshot snapshot) {
    for (String product : snapshot.view().products().keySet()) {
      for (String service : snapshot.view().services(product).keySet()) {
        if (snapshot.catalog().failsOpen(product, service)) {
          warn(
              "all instances of %s/%s are unhealthy or drained, so they stay in rotation"
                  + " (fail-open); for details, run: serf-handler services %s",
              product, service, product);
        }
      }
    }
  }

  private void checkFiles(Snapshot snapshot) {
    for (FileSetting file : settings.value(SettingsTable.FILES_RENDER)) {
      String origin =
          settings.origin(SettingsTable.FILES_RENDER) + ": " + SafeText.escape(file.toString());
      file.product().ifPresent(product -> sees(origin, product, snapshot));
      file.config()
          .filter(key -> sees(origin, key.product(), snapshot))
          .ifPresent(key -> checkKey(origin, key.toString()));
      for (ServiceName name : file.services()) {
        checkService(origin, name.product(), name.service(), false, snapshot);
      }
    }
    for (ServiceName name : settings.get(SettingsTable.USES).orElse(List.of())) {
      String origin = String.valueOf(settings.origin(SettingsTable.USES));
      checkService(origin, name.product(), name.service(), true, snapshot);
    }
    List<Problem> notes = new ArrayList<>();
    for (FileSpec file : files) {
      String origin = SafeText.escape(file.path().toString());
      List<String> ofFile = file.renderer().warnings(snapshot);
      ofFile.forEach(warning -> warn("%s: %s", origin, warning));
      file.renderer().inputWarnings().forEach(text -> warn("%s", SafeText.escape(text)));
      if (!ofFile.isEmpty()) {
        notes.add(
            Problem.note(ProblemCode.SERVICES_OMITTED, origin + " may omit services")
                .because(Names.of(ofFile, "; ", 1)));
      }
      ConnectionMonitor.missingSocket(file, snapshot).ifPresent(notes::add);
      for (String name : new TreeSet<>(file.renderer().requested())) {
        String[] parts = name.split("/", 2);
        if (parts.length == 2) {
          checkService(origin, parts[0], parts[1], true, snapshot);
        } else {
          boolean unused = sees(origin, name, snapshot);
        }
      }
    }
    omissions.set(List.copyOf(notes));
  }

  /** Warns about a key that looks misspelt. Any other missing key may be published later. */
  private void checkKey(String origin, String name) {
    List<String> keys = keys();
    if (!keys.contains(name)) {
      NameSuggestions.to(name, keys)
          .ifPresent(near ->
              warn(
                  "%s: there is no configuration key %s%s",
                  origin, name, NameSuggestions.suggestion(near)));
    }
  }

  /** Returns whether this node sees a product, and warns if not. */
  private boolean sees(String origin, String product, Snapshot snapshot) {
    if (snapshot.subscription().sees(product)) {
      return true;
    }
    if (isKnown(origin, product)) {
      warn(
          "%s: this node does not subscribe to the product %s; add it to this node's"
              + " Serf tag products, or to --products",
          origin, product);
    }
    return false;
  }

  /**
   * Warns about a service that this node does not see.
   *
   * @param optional whether to warn about a missing service only if its name looks misspelt
   */
  private void checkService(
      String origin, String product, String service, boolean optional, Snapshot snapshot) {
    String name = SafeText.escape(product + "/" + service);
    if (!sees(origin, product, snapshot)) {
      return;
    }
    if (!snapshot.subscription().sees(product, service)) {
      warn(
          "%s: this node only observes %s and does not see %s; add the product to --products",
          origin, product, name);
    } else if (!snapshot.view().instances(product, service).isEmpty()
        || !snapshot.view().down(product, service).isEmpty()) {
      seen.add(name);
    } else {
      List<String> known = List.copyOf(snapshot.view().services(product).keySet());
      String hint = seen.contains(name) ? "" : NameSuggestions.hint(service, known);
      if (!hint.isEmpty() || !optional) {
        warn(
            "%s: no node runs %s%s",
            origin, name, hint.isEmpty() ? "; start an instance, or correct the name" : hint);
      }
    }
  }

  /** Returns the remedy for an unknown name, with a leading semicolon. */
  public static String remedy(String name, List<String> known) {
    String hint = NameSuggestions.hint(name, known);
    return hint.isEmpty() ? "; check the name" : hint;
  }
}

package io.github.serfhandler.source;

import java.util.Map;

/**
 * The factory for a custom {@link ConfigSource}. The implementing class needs a public no-argument
 * constructor and must be listed in {@code
 * META-INF/services/io.github.serfhandler.source.ConfigSourceProvider} of a jar in {@code
 * handlers.jars}. Users select it with {@code serf-handler watch store NAME} or the setting {@code
 * watch.store}.
 */
public interface ConfigSourceProvider {
  /**
   * Returns the name by which users select this provider, such as {@code consul}. It may contain
   * letters, digits and {@code . _ -}.
   */
  String name();

  /**
   * Creates the source without connecting to it yet.
   *
   * @param options the user's {@code --option NAME=VALUE} arguments
   * @param format how to parse values ({@code watch.values})
   * @param layout how to parse the source's key names ({@code watch.keys})
   * @throws IllegalArgumentException if an option is missing or invalid; the message is shown to
   *     the user
   */
  ConfigSource open(Map<String, String> options, ValueFormat format, KeyLayout layout);
}

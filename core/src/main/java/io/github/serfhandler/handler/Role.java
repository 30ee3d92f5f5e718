package io.github.serfhandler.handler;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * Names the nodes on which a handler in the directory {@code handlers.dir} runs. The class needs a
 * constructor without arguments.
 *
 * <pre>{@code
 * @Role("web")
 * public class DeployHandler extends SerfHandler { ... }
 * }</pre>
 */
@Documented
@Retention(RetentionPolicy.RUNTIME)
@Target(ElementType.TYPE)
public @interface Role {
  /**
   * Returns a value of the Serf tag {@code role}, several of them separated by commas, or {@value
   * SerfHandlerProxy#DEFAULT} for all nodes.
   */
  String value();
}

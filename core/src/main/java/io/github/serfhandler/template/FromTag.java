package io.github.serfhandler.template;

import io.pebbletemplates.pebble.extension.NodeVisitor;
import io.pebbletemplates.pebble.lexer.Token;
import io.pebbletemplates.pebble.node.RenderableNode;
import io.pebbletemplates.pebble.parser.Parser;
import io.pebbletemplates.pebble.template.EvaluationContextImpl;
import io.pebbletemplates.pebble.template.PebbleTemplateImpl;
import io.pebbletemplates.pebble.tokenParser.FromTokenParser;
import java.io.IOException;
import java.io.Writer;

/**
 * A version of the tag {@code from "file" import macro} that also works inside a loop. Pebble's own
 * tag imports the macros again in each iteration and then fails.
 */
final class FromTag extends FromTokenParser {
  @Override
  public RenderableNode parse(Token token, Parser parser) {
    boolean isFixed = parser.getStream().peek().test(Token.Type.STRING);
    RenderableNode node = super.parse(token, parser);
    return isFixed ? new Once(node) : node;
  }

  private static final class Once implements RenderableNode {
    private final RenderableNode node;
    private boolean done;

    Once(RenderableNode node) {
      this.node = node;
    }

    @Override
    public void render(PebbleTemplateImpl self, Writer out, EvaluationContextImpl context)
        throws IOException {
      if (!done) {
        node.render(self, out, context);
        done = true;
      }
    }

    @Override
    public void accept(NodeVisitor visitor) {
      node.accept(visitor);
    }
  }
}

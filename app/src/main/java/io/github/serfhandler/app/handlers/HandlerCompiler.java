package io.github.serfhandler.app.handlers;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.github.serfhandler.client.SafeText;
import io.github.serfhandler.handler.Handler;
import io.github.serfhandler.handler.HandlerProvider;
import io.github.serfhandler.handler.Role;
import java.io.BufferedOutputStream;
import java.io.ByteArrayOutputStream;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.lang.reflect.Modifier;
import java.net.URI;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import javax.tools.Diagnostic;
import javax.tools.FileObject;
import javax.tools.ForwardingJavaFileManager;
import javax.tools.JavaCompiler;
import javax.tools.JavaFileManager;
import javax.tools.JavaFileObject;
import javax.tools.JavaFileObject.Kind;
import javax.tools.SimpleJavaFileObject;
import javax.tools.ToolProvider;

/**
 * The program that compiles handlers. It reads a {@link Compilation} from standard input, and
 * writes the completed one to standard output. It uses no file, and runs none of the compiled code.
 */
public final class HandlerCompiler {
  private static final int MAX_MESSAGE = 1000;

  private final Compilation result;

  private HandlerCompiler(Compilation input) {
    this.result = input;
  }

  public static void main(String[] arguments) throws IOException, ClassNotFoundException {
    Compilation compilation = Compilation.read(System.in);
    HandlerCompiler compiler = new HandlerCompiler(compilation);
    if (compiler.compile()) {
      compiler.findHandlers();
    }
    compilation.write(new BufferedOutputStream(new FileOutputStream(FileDescriptor.out)));
  }

  private boolean compile() throws IOException {
    List<JavaFileObject> sources = new ArrayList<>();
    result.sources.forEach((path, text) -> sources.add(new Source(path, text)));
    JavaCompiler javac = ToolProvider.getSystemJavaCompiler();
    List<String> options =
        List.of("-proc:none", "-sourcepath", "", "-cp", System.getProperty("java.class.path"));
    try (JavaFileManager files = new Output(javac.getStandardFileManager(null, null, UTF_8))) {
      return javac.getTask(null, files, this::report, options, null, sources).call();
    }
  }

  private void report(Diagnostic<? extends JavaFileObject> found) {
    if (found.getKind() == Diagnostic.Kind.ERROR) {
      JavaFileObject file = found.getSource();
      String place = file == null ? "" : file.getName() + ":" + found.getLineNumber() + ": ";
      String text = found.getMessage(Locale.ROOT).replaceAll("\\s*\n\\s*", "; ");
      String line = place + text.replaceAll(" +", " ");
      result.errors.add(SafeText.escape(SafeText.shorten(line, MAX_MESSAGE)));
    }
  }

  /** Reads the annotations here, because that would slow down every run of {@code event}. */
  private void findHandlers() throws ClassNotFoundException {
    ClassLoader loader = result.loader();
    List<Class<?>> handlers = new ArrayList<>();
    for (String name : result.classes.keySet()) {
      Class<?> type = Class.forName(name, /* initialize= */ false, loader);
      Role role = type.getAnnotation(Role.class);
      boolean isConcrete = !Modifier.isAbstract(type.getModifiers());
      boolean isHandler = isConcrete && Handler.class.isAssignableFrom(type);
      boolean isTopLevel = type.getEnclosingClass() == null;
      if (role != null && (!isHandler || role.value().isBlank())) {
        result.errors.add(
            name + " cannot be a handler; extend SerfHandler, and name a role in @Role");
      } else if (role != null) {
        result.roles.put(name, role.value());
      } else if (isConcrete && isTopLevel && HandlerProvider.class.isAssignableFrom(type)) {
        result.roles.put(name, "");
      } else if (isHandler && isTopLevel) {
        handlers.add(type);
      }
    }
    for (String name : result.roles.keySet()) {
      Class<?> used = Class.forName(name, /* initialize= */ false, loader);
      handlers.removeIf(
          type -> type.isAssignableFrom(used) || HandlerProvider.class.isAssignableFrom(used));
    }
    for (Class<?> unused : handlers) {
      result.warnings.add(
          "the handler %s never runs, because it has no role; add a line such as @Role(\"web\") above the class"
              .formatted(unused.getName()));
    }
  }

  private static final class Source extends SimpleJavaFileObject {
    private final String path;
    private final String text;

    Source(String path, byte[] bytes) {
      super(Path.of(path).toUri(), Kind.SOURCE);
      this.path = path;
      this.text = new String(bytes, UTF_8).replaceFirst("^\uFEFF", "");
    }

    @Override
    public String getName() {
      return path;
    }

    @Override
    public CharSequence getCharContent(boolean ignoresErrors) {
      return text;
    }
  }

  private final class Output extends ForwardingJavaFileManager<JavaFileManager> {
    Output(JavaFileManager classPath) {
      super(classPath);
    }

    @Override
    public JavaFileObject getJavaFileForOutput(
        Location location, String name, Kind kind, FileObject source) {
      Map<String, byte[]> classes = result.classes;
      return new SimpleJavaFileObject(URI.create("memory:///output"), kind) {
        @Override
        public OutputStream openOutputStream() {
          return new ByteArrayOutputStream() {
            @Override
            public void close() {
              classes.put(name, toByteArray());
            }
          };
        }
      };
    }
  }
}

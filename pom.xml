<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0"
         xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd"
         child.project.url.inherit.append.path="false">
  <modelVersion>4.0.0</modelVersion>

  <groupId>io.github.serfhandler</groupId>
  <artifactId>serf-handler-parent</artifactId>
  <version>0.1.0</version>
  <packaging>pom</packaging>
  <name>serf-handler</name>
  <description>Service discovery and configuration files from a Serf cluster</description>
  <url>https://github.com/serfhandler/serf-handler</url>
  <licenses>
    <license>
      <name>Apache-2.0</name>
      <url>https://www.apache.org/licenses/LICENSE-2.0.txt</url>
    </license>
  </licenses>
  <developers>
    <developer>
      <name>The serf-handler authors</name>
      <url>https://github.com/serfhandler</url>
    </developer>
  </developers>
  <scm child.scm.connection.inherit.append.path="false" child.scm.url.inherit.append.path="false">
    <connection>scm:git:https://github.com/serfhandler/serf-handler.git</connection>
    <url>https://github.com/serfhandler/serf-handler</url>
  </scm>

  <modules>
    <module>testkit</module>
    <module>client</module>
    <module>core</module>
    <module>handler-test</module>
    <module>app</module>
    <module>examples/fleet</module>
    <module>benchmarks</module>
  </modules>

  <properties>
    <maven.compiler.release>17</maven.compiler.release>
    <!-- The build directory. The static analysis of ./test uses another one. -->
    <target>target</target>
    <!-- ./test tests the libraries in one Maven process, and app and handler-test in a second. The second must
         not compile the libraries: if both update the compiler's state at once, one deletes the classes that the other uses. -->
    <skip.libraries>false</skip.libraries>
    <maven.main.skip>${skip.libraries}</maven.main.skip>
    <maven.test.skip>${skip.libraries}</maven.test.skip>
    <!-- The integration tests (*IT) start servers. The profile "integration" runs them. -->
    <skipITs>true</skipITs>
    <!-- JUnit tag expressions that select the tests of a tier; see ./test. An empty one selects all tests. -->
    <unit.tags/>
    <integration.tags/>
    <!-- How many test classes run at once; 1C is one per core. scripts/testing/testing.sh also considers the memory. -->
    <unit.forks>1C</unit.forks>
    <integration.forks>1C</integration.forks>
    <!-- When the sources and the Javadoc are built. The launcher and ./test stop before this phase. -->
    <attach.phase>install</attach.phase>
    <project.build.sourceEncoding>UTF-8</project.build.sourceEncoding>
    <!-- A fixed time stamp: the same sources give the same jars, byte for byte. -->
    <project.build.outputTimestamp>2026-01-01T00:00:00Z</project.build.outputTimestamp>

    <jspecify.version>1.0.1</jspecify.version>
    <msgpack.version>0.9.12</msgpack.version>
    <snakeyaml.version>3.2</snakeyaml.version>
    <java-diff-utils.version>4.15</java-diff-utils.version>
    <harrel.version>1.9.1</harrel.version>
    <pebble.version>4.1.2</pebble.version>
    <jetty.version>12.1.16</jetty.version>
    <dnsjava.version>3.7.1</dnsjava.version>
    <!-- The version that Pebble needs; slf4j-nop must have the same version. -->
    <slf4j.version>2.0.18</slf4j.version>
    <prometheus.version>1.10.0</prometheus.version>
    <!-- Draws the dashboard. -->
    <preact.version>10.28.0</preact.version>
    <junit.version>5.14.4</junit.version>
    <jqwik.version>1.9.3</jqwik.version>
    <assertj.version>3.27.7</assertj.version>
    <awaitility.version>4.3.0</awaitility.version>
    <archunit.version>1.5.0</archunit.version>
    <!-- Tests compare our JSON reader with Jackson. The version that jsonschema uses. -->
    <jackson.version>2.22.1</jackson.version>
    <!-- Checks the JSON Schema of the settings in tests. The major version for Jackson 2. -->
    <jsonschema.version>2.0.8</jsonschema.version>
    <!-- Compares the public Java API with that of earlier builds, in a test. -->
    <japicmp.version>0.27.0</japicmp.version>
    <!-- The newest Error Prone that runs on JDK 17 (Debian 12). -->
    <errorprone.version>2.42.0</errorprone.version>
    <nullaway.version>0.14.3</nullaway.version>
    <errorprone.options>-Xep:NullAway:ERROR -XepOpt:NullAway:OnlyNullMarked=true -Xep:StringConcatToTextBlock:OFF -Xep:InlineMeSuggester:OFF -XepExcludedPaths:.*/generated-.*</errorprone.options>
    <!-- Tests have only the checks that find assertions without effect: all checks would take minutes. -->
    <errorprone.test-options>-XepDisableAllChecks -Xep:CheckReturnValue:ERROR -Xep:ReturnValueIgnored:ERROR -Xep:FormatString:ERROR -Xep:UnusedMethod:ERROR -Xep:UnusedVariable:ERROR</errorprone.test-options>
    <googlejavaformat.version>1.28.0</googlejavaformat.version>
  </properties>

  <dependencyManagement>
    <dependencies>
      <dependency>
        <groupId>io.github.serfhandler</groupId>
        <artifactId>serf-handler-client</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>io.github.serfhandler</groupId>
        <artifactId>serf-handler-core</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>io.github.serfhandler</groupId>
        <artifactId>serf-handler-testkit</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>io.github.serfhandler</groupId>
        <artifactId>serf-handler-app</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>org.jspecify</groupId>
        <artifactId>jspecify</artifactId>
        <version>${jspecify.version}</version>
        <!-- Annotations for the compiler; not needed at run time. -->
        <scope>provided</scope>
      </dependency>
      <dependency>
        <groupId>com.google.errorprone</groupId>
        <artifactId>error_prone_annotations</artifactId>
        <version>${errorprone.version}</version>
        <scope>provided</scope>
      </dependency>
      <dependency>
        <groupId>org.msgpack</groupId>
        <artifactId>msgpack-core</artifactId>
        <version>${msgpack.version}</version>
      </dependency>
      <dependency>
        <groupId>org.snakeyaml</groupId>
        <artifactId>snakeyaml-engine</artifactId>
        <version>${snakeyaml.version}</version>
      </dependency>
      <dependency>
        <groupId>io.github.java-diff-utils</groupId>
        <artifactId>java-diff-utils</artifactId>
        <version>${java-diff-utils.version}</version>
      </dependency>
      <dependency>
        <groupId>dev.harrel</groupId>
        <artifactId>json-schema</artifactId>
        <version>${harrel.version}</version>
      </dependency>
      <dependency>
        <groupId>io.pebbletemplates</groupId>
        <artifactId>pebble</artifactId>
        <version>${pebble.version}</version>
      </dependency>
      <dependency>
        <groupId>org.eclipse.jetty</groupId>
        <artifactId>jetty-server</artifactId>
        <version>${jetty.version}</version>
      </dependency>
      <dependency>
        <groupId>dnsjava</groupId>
        <artifactId>dnsjava</artifactId>
        <version>${dnsjava.version}</version>
      </dependency>
      <dependency>
        <groupId>io.prometheus</groupId>
        <artifactId>prometheus-metrics-exposition-textformats</artifactId>
        <version>${prometheus.version}</version>
      </dependency>
      <dependency>
        <groupId>org.slf4j</groupId>
        <artifactId>slf4j-api</artifactId>
        <version>${slf4j.version}</version>
      </dependency>
      <dependency>
        <groupId>org.slf4j</groupId>
        <artifactId>slf4j-nop</artifactId>
        <version>${slf4j.version}</version>
        <scope>runtime</scope>
      </dependency>
      <dependency>
        <groupId>org.junit</groupId>
        <artifactId>junit-bom</artifactId>
        <version>${junit.version}</version>
        <type>pom</type>
        <scope>import</scope>
      </dependency>
      <dependency>
        <groupId>net.jqwik</groupId>
        <artifactId>jqwik</artifactId>
        <version>${jqwik.version}</version>
      </dependency>
      <dependency>
        <groupId>org.assertj</groupId>
        <artifactId>assertj-core</artifactId>
        <version>${assertj.version}</version>
      </dependency>
      <dependency>
        <groupId>org.awaitility</groupId>
        <artifactId>awaitility</artifactId>
        <version>${awaitility.version}</version>
      </dependency>
      <dependency>
        <groupId>com.tngtech.archunit</groupId>
        <artifactId>archunit-junit5</artifactId>
        <version>${archunit.version}</version>
      </dependency>
      <dependency>
        <groupId>com.fasterxml.jackson.core</groupId>
        <artifactId>jackson-core</artifactId>
        <version>${jackson.version}</version>
      </dependency>
      <dependency>
        <groupId>com.networknt</groupId>
        <artifactId>json-schema-validator</artifactId>
        <version>${jsonschema.version}</version>
      </dependency>
      <dependency>
        <groupId>com.github.siom79.japicmp</groupId>
        <artifactId>japicmp</artifactId>
        <version>${japicmp.version}</version>
        <!-- For its reports. -->
        <exclusions>
          <exclusion>
            <groupId>org.glassfish.jaxb</groupId>
            <artifactId>*</artifactId>
          </exclusion>
        </exclusions>
      </dependency>
    </dependencies>
  </dependencyManagement>

  <dependencies>
    <dependency>
      <groupId>org.jspecify</groupId>
      <artifactId>jspecify</artifactId>
      <scope>provided</scope>
    </dependency>
    <dependency>
      <groupId>com.google.errorprone</groupId>
      <artifactId>error_prone_annotations</artifactId>
      <scope>provided</scope>
    </dependency>
  </dependencies>

  <build>
    <directory>${project.basedir}/${target}</directory>
    <pluginManagement>
      <plugins>
        <plugin>
          <groupId>org.apache.maven.plugins</groupId>
          <artifactId>maven-clean-plugin</artifactId>
          <version>3.5.0</version>
        </plugin>
        <plugin>
          <groupId>org.apache.maven.plugins</groupId>
          <artifactId>maven-resources-plugin</artifactId>
          <version>3.5.0</version>
        </plugin>
        <plugin>
          <groupId>org.apache.maven.plugins</groupId>
          <artifactId>maven-compiler-plugin</artifactId>
          <version>3.16.0</version>
        </plugin>
        <plugin>
          <groupId>org.apache.maven.plugins</groupId>
          <artifactId>maven-jar-plugin</artifactId>
          <version>3.5.1</version>
        </plugin>
        <plugin>
          <groupId>org.apache.maven.plugins</groupId>
          <artifactId>maven-dependency-plugin</artifactId>
          <version>3.11.0</version>
        </plugin>
        <plugin>
          <groupId>org.apache.maven.plugins</groupId>
          <artifactId>maven-surefire-plugin</artifactId>
          <version>3.6.1</version>
        </plugin>
        <plugin>
          <groupId>org.apache.maven.plugins</groupId>
          <artifactId>maven-failsafe-plugin</artifactId>
          <version>3.6.1</version>
        </plugin>
        <plugin>
          <groupId>org.apache.maven.plugins</groupId>
          <artifactId>maven-install-plugin</artifactId>
          <version>3.2.0</version>
        </plugin>
        <plugin>
          <groupId>org.apache.maven.plugins</groupId>
          <artifactId>maven-deploy-plugin</artifactId>
          <version>3.2.0</version>
        </plugin>
        <plugin>
          <groupId>org.apache.maven.plugins</groupId>
          <artifactId>maven-site-plugin</artifactId>
          <version>3.21.0</version>
        </plugin>
      </plugins>
    </pluginManagement>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-compiler-plugin</artifactId>
        <configuration>
          <showWarnings>true</showWarnings>
          <parameters>true</parameters>
          <compilerArgs combine.children="append">
            <arg>-Xlint:all,-processing,-options,-serial</arg>
            <!-- With javac's default (invokedynamic) the first concatenation takes 16 to 22 ms on JDK 17. -->
            <arg>-XDstringConcat=inline</arg>
          </compilerArgs>
        </configuration>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-surefire-plugin</artifactId>
        <configuration>
          <trimStackTrace>false</trimStackTrace>
          <!-- The C2 compiler does not pay off in short runs: it takes 40 % of the CPU time. -->
          <argLine>-Xmx512m -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -XX:+UseTransparentHugePages</argLine>
          <environmentVariables>
            <!-- The same file names and error texts on every machine. -->
            <LC_ALL>C.UTF-8</LC_ALL>
          </environmentVariables>
          <groups>${unit.tags}</groups>
          <forkCount>${unit.forks}</forkCount>
          <!-- The longest class first, by the file .surefire-unit, which ./test writes. -->
          <runOrder>balanced</runOrder>
          <runOrderStatisticsFileChecksum>unit</runOrderStatisticsFileChecksum>
        </configuration>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-failsafe-plugin</artifactId>
        <configuration>
          <trimStackTrace>false</trimStackTrace>
          <argLine>-Xmx512m -XX:TieredStopAtLevel=1 -XX:+UseSerialGC</argLine>
          <environmentVariables>
            <!-- The same file names and error texts on every machine. -->
            <LC_ALL>C.UTF-8</LC_ALL>
          </environmentVariables>
          <groups>${integration.tags}</groups>
          <!-- Each fork uses its own loopback addresses. -->
          <forkCount>${integration.forks}</forkCount>
          <!-- The longest class first, by the file .surefire-integration, which ./test writes. -->
          <runOrder>balanced</runOrder>
          <runOrderStatisticsFileChecksum>integration</runOrderStatisticsFileChecksum>
        </configuration>
        <executions>
          <execution>
            <goals>
              <goal>integration-test</goal>
              <goal>verify</goal>
            </goals>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-source-plugin</artifactId>
        <version>3.4.0</version>
        <executions>
          <execution>
            <id>sources</id>
            <phase>${attach.phase}</phase>
            <goals>
              <goal>jar-no-fork</goal>
            </goals>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-javadoc-plugin</artifactId>
        <version>3.12.0</version>
        <configuration>
          <doclint>none</doclint>
          <quiet>true</quiet>
          <groups>
            <group>
              <title>Public API</title>
              <packages>io.github.serfhandler.client:io.github.serfhandler.handler:io.github.serfhandler.handlertest:io.github.serfhandler.json:io.github.serfhandler.output:io.github.serfhandler.process</packages>
            </group>
            <group>
              <title>Internal, except for the types that the public API exposes</title>
              <packages>io.github.serfhandler.*</packages>
            </group>
          </groups>
          <bottom>The public API consists of the packages client, handler, handlertest and json without their sub-packages, SerfHandlerProgram, ConfigSource, ConfigSourceProvider, and the types that these expose. Everything else is internal and can change in any release.</bottom>
        </configuration>
        <executions>
          <execution>
            <id>javadoc</id>
            <phase>${attach.phase}</phase>
            <goals>
              <goal>jar</goal>
            </goals>
          </execution>
        </executions>
      </plugin>
      <!-- The default execution would run before the sources and the Javadoc are attached. -->
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-install-plugin</artifactId>
        <executions>
          <execution>
            <id>default-install</id>
            <phase>none</phase>
          </execution>
          <execution>
            <id>install-all</id>
            <phase>install</phase>
            <goals>
              <goal>install</goal>
            </goals>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>

  <profiles>
    <!-- google-java-format 1.28.0 is the newest that runs on JDK 17, 1.30.0 the oldest that runs on 25. -->
    <profile>
      <id>format-on-new-jdk</id>
      <activation>
        <jdk>[25,)</jdk>
      </activation>
      <properties>
        <googlejavaformat.version>1.30.0</googlejavaformat.version>
      </properties>
    </profile>
    <!-- Runs the integration tests. scripts/testing/testing.sh sets the variable for ./test and ./faults. -->
    <profile>
      <id>integration</id>
      <activation>
        <property>
          <name>env.INTEGRATION_TESTS</name>
          <value>true</value>
        </property>
      </activation>
      <properties>
        <skipITs>false</skipITs>
      </properties>
    </profile>
    <!-- ./package release takes the sources and the Javadoc without installing them. -->
    <profile>
      <id>release</id>
      <properties>
        <attach.phase>package</attach.phase>
      </properties>
    </profile>
    <!-- All checks. The launcher's first build skips them with -Dquick. -->
    <profile>
      <id>checks</id>
      <activation>
        <property>
          <name>!quick</name>
        </property>
      </activation>
      <build>
        <plugins>
          <plugin>
            <groupId>org.apache.maven.plugins</groupId>
            <artifactId>maven-enforcer-plugin</artifactId>
            <version>3.6.1</version>
            <executions>
              <execution>
                <id>enforce</id>
                <goals>
                  <goal>enforce</goal>
                </goals>
                <configuration>
                  <rules>
                    <requireMavenVersion>
                      <version>[3.8.0,)</version>
                    </requireMavenVersion>
                    <requireJavaVersion>
                      <version>[17,)</version>
                    </requireJavaVersion>
                    <dependencyConvergence/>
                    <requirePluginVersions/>
                    <bannedDependencies>
                      <excludes>
                        <exclude>org.slf4j:*</exclude>
                        <exclude>ch.qos.logback:*</exclude>
                      </excludes>
                      <!-- Pebble logs through SLF4J. slf4j-nop discards it; no other binding is allowed. -->
                      <includes>
                        <include>org.slf4j:slf4j-api</include>
                        <include>org.slf4j:slf4j-nop</include>
                      </includes>
                    </bannedDependencies>
                  </rules>
                </configuration>
              </execution>
            </executions>
          </plugin>
          <plugin>
            <groupId>com.diffplug.spotless</groupId>
            <artifactId>spotless-maven-plugin</artifactId>
            <version>3.11.0</version>
            <configuration>
              <java>
                <googleJavaFormat>
                  <version>${googlejavaformat.version}</version>
                </googleJavaFormat>
                <removeUnusedImports/>
              </java>
            </configuration>
            <executions>
              <execution>
                <id>format</id>
                <phase>validate</phase>
                <goals>
                  <goal>check</goal>
                </goals>
              </execution>
            </executions>
          </plugin>
          <plugin>
            <groupId>org.apache.maven.plugins</groupId>
            <artifactId>maven-compiler-plugin</artifactId>
            <configuration>
              <compilerArgs combine.children="append">
                <arg>-Werror</arg>
                <arg>-XDcompilePolicy=simple</arg>
                <arg>--should-stop=ifError=FLOW</arg>
                <arg>-XDaddTypeAnnotationsToSymbol=true</arg>
                <!-- Every warning of Error Prone fails the build, through -Werror. -->
                <arg>-Xplugin:ErrorProne ${errorprone.options}</arg>
              </compilerArgs>
              <annotationProcessorPaths>
                <path>
                  <groupId>com.google.errorprone</groupId>
                  <artifactId>error_prone_core</artifactId>
                  <version>${errorprone.version}</version>
                </path>
                <path>
                  <groupId>com.uber.nullaway</groupId>
                  <artifactId>nullaway</artifactId>
                  <version>${nullaway.version}</version>
                </path>
              </annotationProcessorPaths>
            </configuration>
          </plugin>
        </plugins>
      </build>
    </profile>
    <!-- The static analysis of the test sources. -->
    <profile>
      <id>test-checks</id>
      <activation>
        <property>
          <name>!quick</name>
        </property>
      </activation>
      <build>
        <plugins>
          <plugin>
            <groupId>org.apache.maven.plugins</groupId>
            <artifactId>maven-compiler-plugin</artifactId>
            <executions>
              <execution>
                <id>default-testCompile</id>
                <configuration>
                  <compilerArgs combine.self="override">
                    <arg>-Xlint:all,-processing,-options,-serial</arg>
                    <arg>-Werror</arg>
                    <arg>-XDcompilePolicy=simple</arg>
                    <arg>--should-stop=ifError=FLOW</arg>
                    <arg>-XDaddTypeAnnotationsToSymbol=true</arg>
                    <arg>-Xplugin:ErrorProne ${errorprone.test-options}</arg>
                  </compilerArgs>
                  <annotationProcessorPaths combine.self="override">
                    <path>
                      <groupId>com.google.errorprone</groupId>
                      <artifactId>error_prone_core</artifactId>
                      <version>${errorprone.version}</version>
                    </path>
                  </annotationProcessorPaths>
                </configuration>
              </execution>
            </executions>
          </plugin>
        </plugins>
      </build>
    </profile>
  </profiles>
</project>

package io.github.serfhandler.app;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Checks with fake Java installations that the class archives follow the installed ones. */
@Timeout(120)
class ArchivesIT {
  private static final String SETUP =
      """
      set -eu
      mkdir -p lib scripts units/serf-handler.service.d
      touch serf-handler.jar lib/a.jar
      for name in make-archive archive.sh environment.sh; do
        sed -e "s|/usr/lib/jvm/.*; do|$PWD/jvm/*; do|" -e "s|/etc/systemd/system|$PWD/units|" \\
          "$scripts/$name" >scripts/$name
      done
      chmod +x scripts/make-archive
      install_java() {
        mkdir -p jvm/$1/bin jvm/$1/lib
        printf 'JAVA_RUNTIME_VERSION="%s"\\nJAVA_VERSION="%s"\\n' $2 $1 >jvm/$1/release
        touch -d 2020-01-01 jvm/$1/lib/modules
        echo '#!/bin/sh
          env >>calls
          for a; do case $a in
            -XX:AOTCache=* | -XX:SharedArchiveFile=* | -XX:ArchiveClassesAtExit=*) : >"${a#*=}" ;;
          esac; done
          [ ! -e broken ]' >jvm/$1/bin/java
        chmod +x jvm/$1/bin/java
      }
      trigger() {
        : >calls
        scripts/make-archive "$PWD"
        echo $(find archives -name classes-commands | cut -d/ -f2 | sort) $([ -s calls ] || echo idle)
      }
      install_java 17 a
      """;

  @RegisterExtension final Programs programs = new Programs();

  @TempDir Path folder;

  @Test
  void followsAnInstallationAnUpgradeARebuildAndARemoval() throws IOException {
    String steps =
        """
        trigger; trigger
        install_java 25 a; trigger
        install_java 25 b; trigger
        touch jvm/25/lib/modules; trigger
        rm -r jvm/25; trigger
        """;
    assertLines(steps, "17-a", "17-a idle", "17-a 25-a", "17-a 25-b", "17-a 25-b", "17-a idle");
  }

  @Test
  void includesTheJavaThatAUnitSelects() throws IOException {
    String steps =
        """
        install_java 25 a; trigger
        echo "Environment=SERF_HANDLER_JAVA_HOME=$PWD/jvm/17" >units/serf-handler.service.d/java.conf
        trigger
        rm -r jvm/17; trigger
        """;
    assertLines(steps, "25-a", "17-a 25-a", "25-a idle");
  }

  @Test
  void skipsAnUnconfiguredJavaAndRetriesAfterAFailure() throws IOException {
    String steps =
        """
        install_java 25 a; ln -s missing jvm/25/lib/jvm.cfg; trigger
        touch jvm/25/lib/missing broken; trigger
        rm broken; trigger
        """;
    assertLines(steps, "17-a", "17-a", "17-a 25-a");
  }

  @Test
  void hidesTheCallersSerfAgentAndWatchdogFromTheTraining() throws IOException {
    String steps =
        """
        export NOTIFY_SOCKET=inherited WATCHDOG_USEC=inherited SERF_RPC_ADDR=inherited
        trigger
        ! grep =inherited calls
        """;
    assertLines(steps, "17-a");
  }

  private void assertLines(String steps, String... expected) throws IOException {
    String scripts = "scripts='" + Path.of("../scripts/runtime").toAbsolutePath() + "'\n";
    PackagedProgram shell = programs.shell(folder, scripts + SETUP + steps);
    assertThat(shell.status()).as(shell.err()).isZero();
    assertThat(shell.out().lines()).containsExactly(expected);
  }
}

# Sends messages to systemd, and exits when systemd has processed them; see sd_notify(3). A message that
# begins with FDSTORE= carries the standard input. Needs only Debian's essential package perl-base.
#
#   perl notify-systemd.pl ARCHITECTURE MESSAGE...
use strict;
use Socket;

my ($architecture, @messages) = @ARGV;
# Perl has no function sendmsg. These are its system call numbers, by Java's name for the architecture.
my %sendmsg = (amd64 => 46, aarch64 => 211, riscv64 => 211, arm => 296, ppc64le => 341, s390x => 370, i386 => 370);
my $sendmsg = $sendmsg{$architecture} or die "the architecture $architecture is not supported\n";

(my $path = $ENV{NOTIFY_SOCKET}) =~ s/^@/\0/;
socket(my $systemd, AF_UNIX, SOCK_DGRAM, 0) or die "cannot create a socket: $!\n";
connect($systemd, pack('S a*', AF_UNIX, $path)) or die "cannot connect to $ENV{NOTIFY_SOCKET}: $!\n";

sub notify {
  my ($text, $descriptor) = @_;
  my $iovec = pack('P L!', $text, length $text);
  my $cmsghdr = 'L! i i i';
  my $rights = defined $descriptor ? pack($cmsghdr, length pack($cmsghdr), SOL_SOCKET, SCM_RIGHTS, $descriptor) : '';
  my $msghdr = pack('P I x![P] P L! P L! i x![P]', undef, 0, $iovec, 1, $rights, length $rights, 0);
  syscall($sendmsg, fileno $systemd, $msghdr, 0) >= 0 or die "cannot send to systemd: $!\n";
}

notify($_, /^FDSTORE=/ ? 0 : undef) for @messages;

# systemd closes this pipe after the earlier messages, which it ignores unless their sender is still running.
pipe(my $barrier, my $end) or die "cannot create a pipe: $!\n";
notify('BARRIER=1', fileno $end);
close $end;
<$barrier>;

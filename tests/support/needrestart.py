"""A stand-in for needrestart: a Perl script that prints NAME=1 for each argument that it would restart."""

# What needrestart does with its configuration (needrestart 3.6): every file is evaluated, and the first pattern that
# matches a service's name decides.
NEEDRESTART = """
our %nrconf = (override_rc => {});
for my $fn (sort </etc/needrestart/conf.d/*.conf>) { eval do { local(@ARGV, $/) = $fn; <> }; die $@ if $@; }
for my $rc (@ARGV) {
    my $restart = 1;
    for my $re (keys %{$nrconf{override_rc}}) {
        next unless $rc =~ /$re/; $restart = $nrconf{override_rc}->{$re}; last;
    }
    print "$rc=$restart\\n";
}
"""

using Graft.Testing;

namespace Graft.Run.Supervisor.Tests;

public sealed class CallFilterTests
{
    private const int WaitKillable = 32;

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(false, false)]
    public void The_filter_is_installed_on_old_and_new_kernels_with_and_without_privileges(bool isOld, bool isRoot)
    {
        bool forbidsNewPrivileges = false;
        bool waitsKillably = false;

        int listener = CallFilter.Install(SetFilter, () => forbidsNewPrivileges = true);

        Assert.Equal((7, !isOld, !isRoot), (listener, waitsKillably, forbidsNewPrivileges));

        // The order of the checks is that of seccomp_set_mode_filter in Linux's kernel/seccomp.c.
        int SetFilter(int flags)
        {
            waitsKillably = (flags & WaitKillable) != 0;
            return isOld && waitsKillably ? -Linux.Invalid
                : !isRoot && !forbidsNewPrivileges ? -Linux.AccessDenied
                : 7;
        }
    }

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(false, false)]
    public void Every_call_that_can_complete_a_commit_is_intercepted_on_every_descriptor(bool tracks, bool isTraced)
    {
        Prerequisite.RequireLinuxX64();
        var filter = new CallFilter(spawnPath: 1, tracks, isTraced);
        ulong[] lengths = [24, 28, 32, 512, 1024, 2048, 4096, 8192, 16384, 32768, 65536];
        SystemCall[] writes = [SystemCall.Write, SystemCall.WriteAt];
        SystemCall[] others = [SystemCall.WriteVectorAt, SystemCall.WriteVectorAt2, SystemCall.FileTruncate];

        Assert.All<ulong>([0, 1, 2, 3, 640, 900, 100_000], descriptor =>
        {
            Assert.All(writes, call => Assert.All(lengths, length => Assert.True(Notifies(call, descriptor, length))));
            Assert.All(others, call => Assert.True(Notifies(call, descriptor, 1)));
            Assert.False(Notifies(SystemCall.Close, descriptor, 0));
        });
        Assert.All<ulong>([1, 4], length => Assert.False(Notifies(SystemCall.WriteAt, 3, length)));
        Assert.All<ulong>([8, 16, 256, 4097, 131072], length => Assert.False(Notifies(SystemCall.Write, 3, length)));

        bool Notifies(SystemCall call, ulong descriptor, ulong length) =>
            filter.Notifies(
                new Notification
                {
                    Architecture = Notification.ArchitectureX64,
                    Number = (int)call,
                    Argument0 = descriptor,
                    Argument2 = length,
                }
            );
    }

    [Theory]
    [InlineData(Linux.Busy, "Another seccomp listener", "Linux 5.9")]
    [InlineData(Linux.Invalid, "Linux 5.9", "WSL")]
    public void The_error_names_the_cause_of_a_failed_installation(int error, string expected, string unexpected)
    {
        string message = Assert.Throws<IOException>(() => CallFilter.Install(_ => -error, static () => { })).Message;

        Assert.Contains(expected, message, StringComparison.Ordinal);
        Assert.DoesNotContain(unexpected, message, StringComparison.Ordinal);
    }
}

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
    [InlineData(Linux.Busy, "Another seccomp listener", "Linux 5.9")]
    [InlineData(Linux.Invalid, "Linux 5.9", "WSL")]
    public void The_error_names_the_cause_of_a_failed_installation(int error, string expected, string unexpected)
    {
        string message = Assert.Throws<IOException>(() => CallFilter.Install(_ => -error, static () => { })).Message;

        Assert.Contains(expected, message, StringComparison.Ordinal);
        Assert.DoesNotContain(unexpected, message, StringComparison.Ordinal);
    }
}

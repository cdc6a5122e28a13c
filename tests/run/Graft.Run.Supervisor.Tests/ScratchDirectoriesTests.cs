using System.Text;
using Graft.Testing;

namespace Graft.Run.Supervisor.Tests;

public sealed class ScratchDirectoriesTests
{
    [Theory]
    [InlineData("/srv/app", "", "/tmp/a/x.db", true)]
    [InlineData("/srv/app", "", "/var/tmp/x.db", true)]
    [InlineData("/srv/app", "", "/var/cache/app/x.db", true)]
    [InlineData("/srv/app", "", "/home/app/.cache/x.db", true)]
    [InlineData("/srv/app", "", "/home/app/x.db", false)]
    [InlineData("/srv/app", "", "/tmpfiles/x.db", false)]
    [InlineData("/srv/app", "", "/dev/shm/x.db", false)]
    [InlineData("/srv/app", "TMPDIR=/scratch/", "/scratch/x.db", true)]
    [InlineData("/srv/app", "TMPDIR=", "/srv/x.db", false)]
    [InlineData("/srv/app", "TMPDIR=tmp", "/srv/app/tmp/x.db", false)]
    [InlineData("/srv/app", "XDG_CACHE_HOME=/caches", "/caches/x.db", true)]
    [InlineData("/srv/app", "XDG_CACHE_HOME=/caches", "/home/app/.cache/x.db", false)]
    [InlineData("/srv/app", "XDG_CACHE_HOME=../caches", "/srv/caches/x.db", false)]
    [InlineData("/tmp/app", "", "/tmp/app/x.db", false)]
    [InlineData("/tmp/app", "", "/tmp/app2/x.db", true)]
    [InlineData("/", "", "/tmp/x.db", false)]
    public void Temporary_and_cache_directories_count_only_outside_the_working_directory(
        string workingDirectory,
        string variable,
        string path,
        bool expected
    )
    {
        Prerequisite.RequireLinuxX64();
        string[] parts = variable.Split('=');

        var scratch = new ScratchDirectories(workingDirectory, name => name == parts[0] ? parts[1] : null, "/home/app");

        Assert.Equal(expected, scratch.Contains(Encoding.UTF8.GetBytes(path)));
    }
}

using Graft.Programs;
using Graft.Storage.Tests.Disks;
using Graft.Testing;

namespace Graft.Cli.Tests;

/// <summary>Tests which files a node of <c>graft run</c> needs in order to take over.</summary>
public sealed class ApplicationFilesTests : IDisposable
{
    private readonly string _root = Directory.CreateTempSubdirectory("graft-application-").FullName;
    private readonly FaultyCalls _calls = new();

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Theory]
    [InlineData("app.py", true)]
    [InlineData("app.pid", false)]
    [InlineData("replicated/app.py", false)]
    public void Only_a_local_script_must_keep_existing(string argument, bool isNeeded)
    {
        Prerequisite.RequireLinuxX64();
        string path = Path.Join(_root, argument);
        Directory.CreateDirectory(Path.Join(_root, "replicated"));
        File.WriteAllText(path, "");
        ApplicationFiles files = Create(path);
        Assert.Null(files.FindProblem());

        File.Delete(path);

        Assert.Equal(isNeeded, files.FindProblem() is not null);
    }

    [Fact]
    public void The_directory_of_a_database_must_be_writable()
    {
        Prerequisite.RequireLinuxX64();
        ApplicationFiles files = Create("--serve");

        _calls.Fail(nameof(FaultyCalls.CheckAccess), FaultyCalls.EACCES);

        Assert.StartsWith($"Can't use {_root}:", files.FindProblem(), StringComparison.Ordinal);
        Assert.Null(files.FindProblem());
    }

    private ApplicationFiles Create(string argument) =>
        new(
            new ProgramOptions
            {
                Command = ["sh", argument],
                Databases = [new ProgramDatabase("a.db", Path.Join(_root, "missing", "a.db"))],
                Roots = [new ProgramRoot("replicated", Path.Join(_root, "replicated"))],
                Machines = [],
                Supervisor = [],
                Home = _root,
            },
            _calls
        );
}

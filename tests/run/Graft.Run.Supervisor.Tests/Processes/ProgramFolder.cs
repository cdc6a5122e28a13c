using System.Diagnostics;
using Graft.Testing;

namespace Graft.Run.Supervisor.Tests;

/// <summary>A folder with databases, and their replicated copies across several runs.</summary>
internal sealed class ProgramFolder : IDisposable
{
    /// <summary>A script that prints one line of output per line of SQL, until its input ends.</summary>
    internal const string Shell = """
        import sqlite3, sys
        c = sqlite3.connect("app.db", timeout=600, isolation_level=None)
        for line in sys.stdin:
            try:
                print(c.execute(line).fetchall(), flush=True)
            except sqlite3.Error as failure:
                print(failure, flush=True)
        """;

    // Each line of "confirmed" is an acknowledged transaction, which must be present. All others must be atomic.
    private const string Check = """
        import sqlite3
        c = sqlite3.connect("copy.db")
        a = set(c.execute("select who, n from a"))
        b = set(c.execute("select who, n from b"))
        confirmed = {tuple(map(int, line.split())) for line in open("confirmed") if line.endswith("\n")}
        assert len(confirmed) > 20
        print(len(confirmed - a), len(a ^ b), c.execute("pragma integrity_check").fetchone()[0])
        """;

    private readonly Dictionary<string, DatabaseCopy> _copies = [];

    internal ProgramFolder()
    {
        Prerequisite.RequireLinuxX64();
        Prerequisite.RequireProgram("python3");
        Folder = Directory.CreateTempSubdirectory("graft-run-").FullName;
    }

    internal string Folder { get; }

    internal TimeSpan Lease { get; set; } = HangLimit.Duration * 2;

    /// <summary>The user that runs the application, or null for the current user.</summary>
    internal string? User { get; set; }

    /// <summary>Whether a missing database is created in WAL mode before the run. Otherwise it stays missing.</summary>
    internal bool StartsInWalMode { get; set; } = true;

    /// <summary>More arguments for the supervisor.</summary>
    internal string[] Options { get; set; } = [];

    /// <summary>Whether the node is of release 0.6.0, which needs hints about deletions.</summary>
    internal bool IsLegacy { get; set; }

    internal int Rules { get; set; } = 2;

    internal bool IsTracing { get; set; } = true;

    /// <summary>A command that executes the supervisor's command line.</summary>
    internal string[] Wrapper { get; set; } = [];

    internal string Database => Path.Join(Folder, "app.db");

    /// <summary>Whether <see cref="AssertConfirmed"/> has enough transactions to check.</summary>
    internal bool HasEnoughConfirmed => File.ReadLines(Path.Join(Folder, "confirmed")).Skip(20).Any();

    public void Dispose() => Directory.Delete(Folder, recursive: true);

    /// <summary>
    /// Keeps the next supervisor's periodic polls, idle checkpoints, background audits and lease expiry from occurring
    /// before <see cref="StartTimers"/>.
    /// </summary>
    internal void PauseTimers() => File.WriteAllText(Path.Join(Folder, "timers-paused"), "");

    internal void StartTimers() => File.Delete(Path.Join(Folder, "timers-paused"));

    internal void RunUnprivileged()
    {
        if (Environment.IsPrivilegedProcess)
        {
            User = "nobody";
            Type("chown", "-R", User, ".");
        }
    }

    /// <summary>Runs the supervisor under a seccomp filter, which allows a call after its last instruction.</summary>
    /// <param name="instructions">The four fields of each <c>struct sock_filter</c>, separated by commas.</param>
    internal void UseFilter(string instructions)
    {
        string script = $"""
            import ctypes, os, struct, sys
            fields = ({instructions}, 6, 0, 0, 0x7fff0000)
            count = len(fields) // 4
            code = ctypes.create_string_buffer(struct.pack("HBBI" * count, *fields))
            prctl = ctypes.CDLL(None).prctl
            assert prctl(38, 1, 0, 0, 0) == prctl(22, 2, struct.pack("HP", count, ctypes.addressof(code)), 0, 0) == 0
            os.execvp(sys.argv[1], sys.argv[1:])
            """;
        Wrapper = ["python3", "-c", script];
    }

    internal NodeDouble Start(params string[] command) => StartWith(["app.db"], command);

    internal NodeDouble StartWith(string[] databases, params string[] command)
    {
        foreach (string path in databases.Select(name => PhysicalPath.Resolve(Path.Join(Folder, name))))
        {
            if (StartsInWalMode && !File.Exists(path))
            {
                File.WriteAllBytes(path, DatabaseHeader.CreateEmpty());
                Assert.True(User is null || Type("chown", User, path) == "");
            }
        }

        return new NodeDouble(
            Folder,
            databases,
            _copies,
            command,
            Lease,
            User,
            Options,
            Rules,
            IsTracing,
            Wrapper,
            IsLegacy
        );
    }

    /// <summary>Runs SQL on the replicated copy of a database, and returns the last statement's rows.</summary>
    internal string QueryCopy(string sql, string name = "app.db")
    {
        _copies[name].WriteTo(Path.Join(Folder, "copy.db"));
        return Type(
            "python3",
            "-c",
            "import sqlite3, sys; print(sqlite3.connect('copy.db').execute(sys.argv[1]).fetchall())",
            sql
        );
    }

    /// <summary>Recreates the application's files from the copies, as each start does.</summary>
    internal void Restore()
    {
        foreach ((string name, DatabaseCopy copy) in _copies)
        {
            copy.WriteTo(Path.Join(Folder, name));
        }
    }

    /// <summary>Asserts that each file matches its replicated copy after a run.</summary>
    internal void AssertCopied()
    {
        foreach ((string name, DatabaseCopy copy) in _copies)
        {
            copy.AssertIs(Path.Join(Folder, name));
        }
    }

    /// <summary>Asserts that the copy contains every transaction acknowledged to <see cref="Writers"/>.</summary>
    internal void AssertConfirmed()
    {
        _copies["app.db"].WriteTo(Path.Join(Folder, "copy.db"));

        Assert.Equal("0 0 ok", Type("python3", "-c", Check));
    }

    internal string Type(params string[] command)
    {
        using Process process = Process.Start(
            new ProcessStartInfo(command[0], command[1..])
            {
                WorkingDirectory = Folder,
                UseShellExecute = false,
                RedirectStandardOutput = true,
            }
        )!;
        string output = process.StandardOutput.ReadToEnd();
        process.WaitForExit();
        return output.Trim();
    }
}

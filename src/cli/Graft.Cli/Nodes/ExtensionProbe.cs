using System.Collections.Concurrent;
using System.ComponentModel;
using System.Diagnostics;
using Graft.Server;
using Graft.Sqlite;
using Microsoft.Win32.SafeHandles;

namespace Graft.Cli;

/// <summary>Checks a node's extensions in child processes, because loading a library can crash or hang.</summary>
internal static class ExtensionProbe
{
    /// <summary>The first argument of the child process.</summary>
    internal const string Name = "check-extension";

    // Precedes the child's verdict. A library may print text of its own, or exit with any code.
    private const string Marker = "graft-verdict:";

    private static readonly TimeSpan TimeLimit = TimeSpan.FromMinutes(1);

    // Each health report checks the next start, but only a changed file needs another process.
    private static readonly ConcurrentDictionary<string, (DateTime Written, long Length, string Verdict)> Verdicts =
        new(StringComparer.Ordinal);

    /// <exception cref="FailureException">An extension is refused.</exception>
    internal static void Check(ServerOptions server)
    {
        if (server.Extensions.Count > 0 && server.StateMachine is not null)
        {
            throw Failure.Usage("--extension requires SQLite, so it excludes --fsm");
        }

        var labels = new HashSet<string>(StringComparer.Ordinal);
        foreach (SqliteExtension extension in server.Extensions)
        {
            string verdict = labels.Add(extension.Label)
                ? Judge(extension, server.SqliteLibrary ?? "")
                : "it is given twice";
            if (verdict.Length > 0)
            {
                throw new FailureException(
                    new Failure(
                        FailureCode.Usage,
                        $"can't load the extension {extension.Label} from {extension.FilePath}"
                    )
                    {
                        Facts = [verdict],
                        Hints = ["graft help extensions"],
                    }
                );
            }
        }
    }

    /// <summary>Runs in the child process.</summary>
    /// <returns>The text to print.</returns>
    internal static string Run(string extension, string library)
    {
        try
        {
            _ = ExtensionCheck.Load(
                [
                    SqliteExtension.TryParse(extension)
                        ?? throw new SqliteLibraryException("Expected NAME@VERSION=FILE."),
                ],
                SqliteLibrary.Load(library.Length > 0 ? library : null)
            );
            return $"{Marker}\n";
        }
        catch (SqliteLibraryException refused)
        {
            return $"{Marker}{(refused.ExtensionFault ?? refused.Message).ReplaceLineEndings(" ")}\n";
        }
    }

    private static string Judge(SqliteExtension extension, string library)
    {
        DateTime written;
        long length;
        try
        {
            using SafeFileHandle file = File.OpenHandle(extension.FilePath);
            (written, length) = (File.GetLastWriteTimeUtc(file), RandomAccess.GetLength(file));
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or NotSupportedException)
        {
            return $"the file can't be read. {failure.Message.TrimEnd('.')}";
        }

        string key = $"{library}\n{extension}";
        if (!Verdicts.TryGetValue(key, out var known) || (known.Written, known.Length) != (written, length))
        {
            Verdicts[key] = known = (written, length, AskChild(extension, library));
        }

        return known.Verdict;
    }

    private static string AskChild(SqliteExtension extension, string library)
    {
        IReadOnlyList<string> command = OwnProgram.CommandFor(Name, extension.ToString(), library);
        using var child = new Process();
        child.StartInfo = new ProcessStartInfo(command[0], command.Skip(1))
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            UseShellExecute = false,
        };
        string? verdict = null;
        child.OutputDataReceived += (_, line) => verdict ??= line.Data?.Split(Marker, 2).ElementAtOrDefault(1);
        try
        {
            child.Start();
        }
        catch (Win32Exception failure)
        {
            throw new FailureException(
                new Failure(FailureCode.Error, $"can't start a process to check {extension.Label}")
                {
                    Facts = [failure.Message],
                }
            );
        }

        child.BeginOutputReadLine();
        child.BeginErrorReadLine();
        if (!child.WaitForExit(TimeLimit))
        {
            child.Kill(entireProcessTree: true);
            return $"loading it took more than {Durations.Format(TimeLimit)}";
        }

        // This overload also waits for the end of the output.
        child.WaitForExit();
        return Volatile.Read(ref verdict)
            ?? $"it crashed a test process while loading (exit code {child.ExitCode}). "
                + "Use a build for this platform, or report the crash to its authors";
    }
}

using System.Text;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>An external program that replaces SQLite as the state machine.</summary>
/// <param name="Path">The program's path.</param>
/// <param name="Staying">
/// True if the program keeps running and exchanges JSON lines, or false if a new process runs for each command or
/// query.
/// </param>
internal sealed record ProgramMachine(string Path, bool Staying)
{
    // A marker file in the data directory, which records that the log was written for this state machine.
    private const string MarkerFile = "program";

    // The first byte of every database request. Text typed by users never starts with this byte.
    private const byte OfDatabase = 1;

    /// <summary>Creates the state machine.</summary>
    internal IStateMachine Create()
    {
        var options = new ExternalOptions
        {
            Envelope = new ExternalEnvelope(
                static sent => Open(sent, SqlWire.TextOfCommand),
                static sent => Open(sent, SqlWire.TextOfQuery)
            ),
        };
        return Staying ? ExternalStateMachine.LongLived(Path, options) : ExternalStateMachine.Once(Path, options);
    }

    /// <summary>
    /// Locates the program at startup. Otherwise a missing program would go unnoticed until the first command is
    /// applied.
    /// </summary>
    /// <exception cref="FailureException">The program is missing or not executable.</exception>
    internal static ProgramMachine Find(string path, bool staying, string source)
    {
        string? found =
            path.Contains(System.IO.Path.DirectorySeparatorChar, StringComparison.Ordinal) || File.Exists(path)
                ? System.IO.Path.GetFullPath(path)
                : (Environment.GetEnvironmentVariable("PATH") ?? "")
                    .Split(System.IO.Path.PathSeparator)
                    .Select(directory => System.IO.Path.Join(directory, path))
                    .FirstOrDefault(File.Exists);
        if (found is null || !File.Exists(found))
        {
            throw Failure.Usage(
                $"{source}: program '{path}' not found; specify a path, or the name of a program in PATH"
            );
        }

        if (
            !OperatingSystem.IsWindows()
            && (
                File.GetUnixFileMode(found)
                & (UnixFileMode.UserExecute | UnixFileMode.GroupExecute | UnixFileMode.OtherExecute)
            ) == 0
        )
        {
            throw Failure.Usage($"{source}: '{path}' is not executable", $"chmod +x {path}");
        }

        return new ProgramMachine(found, staying);
    }

    /// <summary>Refuses to start a node whose log was written for a different kind of state machine.</summary>
    internal static void EnsureSameKind(string data, ProgramMachine? program)
    {
        string marker = System.IO.Path.Join(data, MarkerFile);
        if (program is null && File.Exists(marker))
        {
            string name = File.ReadAllText(marker).Trim();
            throw new FailureException(
                new Failure(
                    FailureCode.Refused,
                    "this node's state machine is an external program, but --fsm was not specified"
                )
                {
                    Facts = [$"the node last ran with {name}"],
                    Hints = [$"graft start --fsm {name}"],
                }
            );
        }

        if (program is not null && !File.Exists(marker) && Directory.Exists(System.IO.Path.Join(data, "sqlite")))
        {
            throw new FailureException(
                new Failure(FailureCode.Refused, $"{data} belongs to a node whose state machine is SQLite")
                {
                    Facts = ["an external program can't use this data; specify a different directory with --data"],
                }
            );
        }
    }

    /// <summary>
    /// Writes the marker file that records, for later starts, which state machine the log belongs to.
    /// </summary>
    internal Task WriteMarkerAsync(string data) =>
        NewFile.ReplaceAsync(System.IO.Path.Join(data, MarkerFile), $"{Path}\n");

    // Use separate statements: in a conditional expression, null would be converted to an empty buffer.
    private static ReadOnlyMemory<byte>? Open(ReadOnlyMemory<byte> sent, Func<ReadOnlyMemory<byte>, string?> read)
    {
        if (sent.Span is not [OfDatabase, ..])
        {
            return sent;
        }

        if (read(sent) is { } text)
        {
            return Encoding.UTF8.GetBytes(text);
        }

        return null;
    }
}

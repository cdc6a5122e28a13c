using Microsoft.Extensions.Logging;

namespace Graft.Programs;

/// <summary>Collects notices about the application's files and reports each once. Thread-safe.</summary>
internal sealed class FileWarnings(ILogger logger)
{
    private const int Outsider = 1;
    private const int OtherFolder = 3;

    private readonly Lock _gate = new();
    private readonly SortedSet<(int Kind, string What)> _all = [];

    /// <summary>Returns all notices, one per line.</summary>
    public override string ToString()
    {
        lock (_gate)
        {
            return string.Join('\n', _all.Select(static each => Describe(each.Kind, each.What)));
        }
    }

    /// <summary>Records a finding from the supervisor (docs/internals/supervisor.md).</summary>
    internal void Add(int kind, string subject)
    {
        lock (_gate)
        {
            if (!_all.Add((kind, subject)))
            {
                return;
            }
        }

        if (kind == OtherFolder)
        {
            Log.Tells(logger, Describe(kind, subject));
        }
        else
        {
            Log.Warns(logger, Describe(kind, subject));
        }
    }

    private static string Describe(int kind, string subject)
    {
        if (kind != Outsider)
        {
            return kind == OtherFolder
                ? $"The application writes files in {subject}. These files are not replicated."
                : $"The application opened the SQLite database {subject}, which is not replicated. "
                    + $"To replicate it, add --database {subject} on all machines.";
        }

        string[] parts = subject.Split(' ', 3);
        return $"Process {parts[0]} ({parts.ElementAtOrDefault(1)}) opened {parts.ElementAtOrDefault(2)} outside "
            + "of Graft, so its writes may be lost. Start the process with graft exec.";
    }
}

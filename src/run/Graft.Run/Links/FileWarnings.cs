using Graft.Run.Supervisor;
using Microsoft.Extensions.Logging;

namespace Graft.Run;

/// <summary>Collects notices about the application's files and reports each once. Thread-safe.</summary>
internal sealed class FileWarnings(ILogger logger)
{
    // Each run of the application can add findings.
    private const int CountMax = 2000;

    // NodeVitals.ProgramNotes is limited to 4,096 bytes, and other notices need space too.
    private const int DirectoryCharactersMax = 2000;

    private const int RefusalNoticesMax = 20;

    // Only the absence of further refusals shows that their cause is gone.
    private static readonly TimeSpan RefusalLifetime = TimeSpan.FromMinutes(10);

    private readonly Lock _gate = new();
    private readonly HashSet<(Finding Kind, string Subject)> _all = [];
    private (string Text, long At)? _refusal;

    internal TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>Why the application has recently failed to use a database, or null if it hasn't.</summary>
    internal string? RecentRefusal
    {
        get
        {
            lock (_gate)
            {
                return _refusal is var (text, at) && Time.GetElapsedTime(at) < RefusalLifetime ? text : null;
            }
        }
    }

    /// <summary>Returns whether a path is known not to exist.</summary>
    internal Func<string, bool> IsGone { get; init; } = IsMissing;

    /// <summary>Returns all notices, one per line. The unreplicated directories share the last line.</summary>
    /// <remarks>
    /// Paths that no longer exist are omitted but not forgotten, because the supervisor reports each only once per run.
    /// </remarks>
    public override string ToString()
    {
        List<(Finding Kind, string Subject)> current;
        lock (_gate)
        {
            current = [.. _all];
        }

        current.RemoveAll(each => each.Kind is Finding.OtherFolder or Finding.OtherDatabase && IsGone(each.Subject));
        IEnumerable<string> lines = current
            .Where(static each => each.Kind != Finding.OtherFolder)
            .OrderBy(static each => each.Kind)
            .ThenBy(static each => each.Subject, StringComparer.Ordinal)
            .Select(static each => Describe(each.Kind, each.Subject));
        string directories = ListDirectories(current);
        return string.Join(
            '\n',
            directories.Length == 0 ? lines : lines.Append(Describe(Finding.OtherFolder, directories))
        );
    }

    /// <summary>Records a finding from the supervisor (docs/internals/supervisor.md).</summary>
    internal void Add(int kind, string subject)
    {
        var finding = (Finding)kind;
        lock (_gate)
        {
            if (finding == Finding.Refusal)
            {
                _refusal = (Describe(finding, subject), Time.GetTimestamp());
                if (_all.Count(static each => each.Kind == Finding.Refusal) >= RefusalNoticesMax)
                {
                    return;
                }
            }

            if (_all.Count >= CountMax || !_all.Add((finding, subject)))
            {
                return;
            }
        }

        if (finding == Finding.OtherFolder)
        {
            Log.Tells(logger, Describe(finding, subject));
        }
        else
        {
            Log.Warns(logger, Describe(finding, subject));
        }
    }

    // A name that isn't valid UTF-8 has lost bytes in decoding, and can't be looked up.
    private static bool IsMissing(string path)
    {
        try
        {
            // FileSystemInfo.Attributes is -1 for a missing path, whereas Exists is also false for an inaccessible one.
            return (int)new FileInfo(path).Attributes == -1 && !path.Contains('\uFFFD', StringComparison.Ordinal);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    private static string Describe(Finding kind, string subject)
    {
        subject = subject.ReplaceLineEndings(" ");
        string[] parts = subject.Split(' ', 3);
        return kind switch
        {
            Finding.OutsideWriter =>
                $"Process {parts[0]} ({parts.ElementAtOrDefault(1)}) opened {parts.ElementAtOrDefault(2)} outside "
                    + "of Graft, so its writes may be lost. Start the process with graft exec.",
            Finding.OtherDatabase => $"The application opened the SQLite database {subject}, which is not replicated. "
                + $"To replicate it, add --database {subject} on all machines.",
            Finding.OtherFolder => $"The application writes files in {subject}. These files are not replicated. "
                + "If they must survive a failover, add --files DIR on all machines. If they are temporary, "
                + "--exclude DIR hides this message.",
            Finding.Limitation or Finding.Refusal => subject,
        };
    }

    // Prefers the paths that differ early from their neighbors, so that a tree such as cache/3f/a2 hides no other.
    private static string ListDirectories(List<(Finding Kind, string Subject)> findings)
    {
        string[] all =
        [
            .. findings
                .Where(static each => each.Kind == Finding.OtherFolder)
                .Select(static each => each.Subject)
                .Order(StringComparer.Ordinal),
        ];
        int characters = 0;
        string[] named =
        [
            .. all.Select((path, index) => (Path: path, Shared: index == 0 ? 0 : SharedDepth(all[index - 1], path)))
                .OrderBy(static each => each.Shared)
                .Select(static each => each.Path)
                .Where(path => (characters += path.Length + 2) <= DirectoryCharactersMax)
                .Order(StringComparer.Ordinal),
        ];
        return string.Join(", ", named)
            + (named.Length < all.Length ? $" and {all.Length - named.Length} more directories (see the log)" : "");
    }

    private static int SharedDepth(string one, string other) =>
        $"{one}/".AsSpan(0, $"{one}/".AsSpan().CommonPrefixLength($"{other}/")).Count('/');
}

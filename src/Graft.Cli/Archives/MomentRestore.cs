using System.CommandLine;
using Graft.Archive;

namespace Graft.Cli;

/// <summary>
/// The part of <c>graft restore</c> that restores from an archive: selects the restore point and the output file.
/// </summary>
internal sealed class MomentRestore
{
    private readonly ArchiveInput _input = new();

    private readonly Option<string?> _before = new("--before")
    {
        Description = "From an archive: the state before this write. graft archive find has its number",
        HelpName = "entry",
    };

    private readonly Option<string?> _at = new("--at")
    {
        Description = "From an archive: the state at this time, in UTC, or so long ago, such as 2h",
        HelpName = "time",
    };

    private readonly Option<string?> _to = new("--to")
    {
        Description = "Write what the archive had into this new file, and leave the cluster alone",
        HelpName = "path",
    };

    internal void AddTo(GraftVerb verb)
    {
        verb.Options.Add(_before);
        verb.Options.Add(_at);
        verb.Options.Add(_to);
        _input.AddTo(verb);
    }

    /// <summary>Whether the argument refers to an archive rather than a file.</summary>
    /// <exception cref="FailureException">An archive-only flag was used with a file.</exception>
    internal bool IsArchiveRestore(Invocation run, string given)
    {
        Option<string?>? typed = Array.Find([_before, _at, _to], option => run.Typed.GetValue(option) is not null);
        return typed is null || !File.Exists(given)
            ? typed is not null || ArchiveInput.IsArchive(given)
            : throw Failure.Usage(
                $"{typed.Name} is for archives, and '{given}' is a file",
                "graft help continuous-backup"
            );
    }

    /// <summary>Whether to restore to a file only, leaving the cluster unchanged.</summary>
    internal bool IsToFile(Invocation run) => run.Typed.GetValue(_to) is not null;

    /// <summary>Restores to the file given by <c>--to</c> and prints the result.</summary>
    internal async Task<int> WriteAsync(Invocation run, string url, CancellationToken cancellation)
    {
        string path = run.Typed.GetValue(_to)!;
        Backup.ThrowIfExists(path, replaces: false, "name another one; nothing was written");
        RestoredDatabase made = await WriteAsync(run, url, path, cancellation);
        await run.Terminal.Out.WriteAsync(
            run.IsJson ? JsonText.OfKind("RestoredMoment", json =>
                {
                    json.WriteString("file", path);
                    json.WriteNumber("bytes", made.Database.Bytes);
                    json.WriteNumber("tables", made.Database.Tables.Count);
                    json.WriteNumber("rows", made.Database.Rows);
                    json.WriteString("cluster", made.Source.Cluster.ToString());
                    json.WriteNumber("entry", made.Last.Value);
                    json.WriteString("time", MomentText.ForScripts(made.Time));
                    json.WriteBoolean("archiveEnds", made.IsEnd);
                })
            : run.IsQuiet ? ""
            : $"{path}  {made.Database.Summary}\nit has {made.Place}\n"
        );
        return 0;
    }

    /// <summary>Restores the selected restore point to the given path.</summary>
    internal async Task<RestoredDatabase> WriteAsync(
        Invocation run,
        string url,
        string path,
        CancellationToken cancellation
    )
    {
        RestorePoint moment = MomentText.Read(run, _before, _at);
        using OpenArchive archive = _input.Open(run, url);
        RestoredDatabase made = await RestoredDatabase.WriteAsync(run, archive, _input, moment, path, cancellation);
        if (made.IsEnd)
        {
            run.Inform("the archive ends before that time; what was written later isn't in it");
        }

        return made;
    }
}

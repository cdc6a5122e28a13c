using System.Security.Cryptography;
using Graft.Archive;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>A database in a local file, ready to be restored into a cluster under a name.</summary>
/// <param name="Name">The name of the target.</param>
/// <param name="Path">The file.</param>
/// <param name="Content">Identifies the data, and is the same when the command is repeated.</param>
internal sealed record RestoreItem(string Name, string Path, string Content)
{
    /// <summary>The origin in an archive; null for a backup file.</summary>
    internal RestoredDatabase? Archived { get; private init; }

    /// <summary>Plans the restore of the archived metadata; null for a backup file.</summary>
    internal Func<RestoreTarget, CancellationToken, Task<MetadataRestore>>? PlanAsync { get; private init; }

    /// <summary>Whether this restore, or an interrupted one, has created the target.</summary>
    internal bool IsCreated { get; init; }

    /// <summary>Whether the interrupted restore had other data, and may have left another owner's accounts.</summary>
    internal bool FollowsOther { get; init; }

    /// <summary>The size limit; zero for none.</summary>
    internal long MaxBytes { get; private init; }

    internal bool IsDefault => DatabaseNames.IsDefault(Name);

    internal long Bytes => new FileInfo(Path).Length;

    /// <summary>The request ID for the creation. The cluster stores it, and so recognizes a repeated restore.</summary>
    internal string Request => $"restore {Name} {Content}";

    internal static RestoreItem Of(
        RestoredDatabase restored,
        Func<RestoreTarget, CancellationToken, Task<MetadataRestore>> plan
    )
    {
        GroupSource source = restored.Source;
        return new(
            restored.State?.Name ?? DatabaseNames.Default,
            restored.Database.Path,
            $"{source.Cluster} {source.Group} {restored.Last.Value} {restored.Time.UtcTicks}"
        )
        {
            Archived = restored,
            MaxBytes = restored.State?.MaxBytes ?? 0,
            PlanAsync = plan,
        };
    }

    /// <summary>Reads and verifies the output of <c>graft backup --all</c>. The default database comes last.</summary>
    /// <exception cref="FailureException">The directory is incomplete, or a database is unusable.</exception>
    internal static List<RestoreItem> ReadDirectory(string directory, string? library)
    {
        Dictionary<string, long> limits = DatabaseDirectory.ReadLimits(directory);
        List<RestoreItem> items = [];
        foreach (
            string path in Directory
                .GetFiles(directory, $"*{DatabaseDirectory.Extension}")
                .Order(StringComparer.Ordinal)
        )
        {
            string name = System.IO.Path.GetFileNameWithoutExtension(path);
            if (DatabaseNames.FindProblem(name) is { } problem)
            {
                throw Failure.Usage($"{path}: {problem}");
            }

            LocalDatabase.Check(path, library);
            using FileStream file = File.OpenRead(path);
            items.Add(
                new(DatabaseNames.Normalize(name), path, Convert.ToHexString(SHA256.HashData(file)))
                {
                    MaxBytes = limits.GetValueOrDefault(name),
                }
            );
        }

        return items.Count > 0
            ? [.. items.OrderBy(static each => each.IsDefault)]
            : throw Failure.Usage($"'{directory}' contains neither an archive nor the files of graft backup --all");
    }
}

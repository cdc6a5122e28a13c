using System.Globalization;
using Graft.Consensus;
using Graft.Storage;

namespace Graft.Sqlite;

/// <summary>The subdirectories of <see cref="SqliteOptions.Directory"/>, one for each database.</summary>
internal sealed class DatabaseDirectories(string root) : IDatabaseFiles
{
    private const string DroppedExtension = ".dropped";

    public IDisk? DiskOf(GroupId id) => null;

    public IEnumerable<GroupId> List() => Directory.Exists(root) ? Parse(Directory.GetDirectories(root)) : [];

    public void Delete(GroupId id)
    {
        string directory = Path.Combine(root, id.ToString());
        string dropped = directory + DroppedExtension;
        if (Directory.Exists(dropped))
        {
            Directory.Delete(dropped, recursive: true);
        }

        if (Directory.Exists(directory))
        {
            // A node that replays the creation after a crash must not find half of the files.
            Directory.Move(directory, dropped);
            Directory.Delete(dropped, recursive: true);
        }
    }

    /// <summary>Returns the groups that directories belong to.</summary>
    internal static IEnumerable<GroupId> Parse(IEnumerable<string> directories)
    {
        foreach (string directory in directories)
        {
            if (
                Path.GetFileNameWithoutExtension(directory) is ['g', .. var digits]
                && ulong.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out ulong id)
            )
            {
                yield return new GroupId(id);
            }
        }
    }
}

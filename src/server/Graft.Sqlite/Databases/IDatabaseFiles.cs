using Graft.Consensus;
using Graft.Storage;

namespace Graft.Sqlite;

/// <summary>Where a node stores its named databases.</summary>
internal interface IDatabaseFiles
{
    /// <summary>Returns the value of <see cref="SqliteOptions.Disk"/> for a database.</summary>
    IDisk? DiskOf(GroupId id);

    /// <summary>Returns the groups that have files.</summary>
    IEnumerable<GroupId> List();

    /// <summary>Deletes a database's files, if there are any.</summary>
    void Delete(GroupId id);
}

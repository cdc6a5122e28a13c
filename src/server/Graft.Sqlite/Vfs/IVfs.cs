namespace Graft.Sqlite;

/// <summary>A Graft VFS that replaces the system's VFS underneath a <see cref="SqliteVfs"/>.</summary>
internal unsafe interface IVfs : IDisposable
{
    /// <summary>
    /// The table to which a <see cref="SqliteVfs"/> forwards its calls. Valid until this object is disposed.
    /// </summary>
    VfsTable* Table { get; }
}

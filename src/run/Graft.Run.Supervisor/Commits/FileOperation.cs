namespace Graft.Run.Supervisor;

/// <summary>The operations on a database's files that the database's guard decides.</summary>
internal enum FileOperation : byte
{
    /// <summary>An open for writing, without <c>O_TRUNC</c> or <c>O_EXCL</c> if the file is the main file.</summary>
    Open,
    Write,
    Truncate,

    /// <summary><c>fsync</c> or <c>fdatasync</c>.</summary>
    Flush,

    /// <summary>The deletion of a sidecar file.</summary>
    Unlink,
}

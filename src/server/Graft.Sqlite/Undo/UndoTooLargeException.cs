namespace Graft.Sqlite;

/// <summary>The script of an undo would exceed <see cref="UndoRequest.BytesMax"/>.</summary>
internal sealed class UndoTooLargeException()
    : Exception("the undo needs a longer SQL script than a node accepts; use graft restore with --before and --to");

namespace Graft.Server;

/// <summary>How a column's declared type affects the rendering of its values in rqlite's format.</summary>
internal enum ColumnKind
{
    /// <summary>No conversion.</summary>
    Plain,

    /// <summary>BOOLEAN: integers are rendered as true or false.</summary>
    Boolean,

    /// <summary>DATE, DATETIME, TIMESTAMP with <c>typing=rqlite</c>: see <see cref="RenderedTime"/>.</summary>
    Time,
}

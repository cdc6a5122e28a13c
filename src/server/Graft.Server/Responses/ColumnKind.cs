namespace Graft.Server;

/// <summary>How a column's declared type affects the rendering of its values in rqlite's format.</summary>
internal enum ColumnKind
{
    /// <summary>No conversion.</summary>
    Plain,

    /// <summary>BOOLEAN: 1 and 0 are rendered as true and false.</summary>
    Boolean,

    /// <summary>BOOLEAN with <c>typing=rqlite</c>: all integers are rendered as true or false.</summary>
    RqliteBoolean,

    /// <summary>DATE, DATETIME, TIMESTAMP with <c>typing=rqlite</c>: see <see cref="RenderedTime"/>.</summary>
    Time,
}

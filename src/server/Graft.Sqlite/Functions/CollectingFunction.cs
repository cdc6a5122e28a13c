namespace Graft.Sqlite;

/// <summary>The kind of result that a function in <see cref="CollectingFunctions"/> builds.</summary>
[Flags]
internal enum CollectingFunction
{
    /// <summary>No flags.</summary>
    None = 0,

    /// <summary>A JSON array.</summary>
    Array = 1,

    /// <summary>A JSON object.</summary>
    Object = 2,

    /// <summary>An aggregate, built from the rows of a group rather than from its arguments.</summary>
    Group = 4,

    /// <summary>The result is in SQLite's binary JSON format (JSONB).</summary>
    Binary = 8,

    /// <summary>Indented JSON with one value per line.</summary>
    Pretty = 16,

    /// <summary>Concatenated strings.</summary>
    Concat = 32,

    /// <summary>Strings joined with a separator.</summary>
    ConcatWithSeparator = 64,

    /// <summary>A JSON array aggregated from rows.</summary>
    GroupArray = Group | Array,

    /// <summary>A JSON object aggregated from rows.</summary>
    GroupObject = Group | Object,
}

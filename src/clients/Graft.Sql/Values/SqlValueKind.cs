namespace Graft.Sqlite;

/// <summary>SQLite's storage classes, plus a zero blob whose content takes no space until it is stored.</summary>
public enum SqlValueKind : byte
{
    /// <summary>NULL.</summary>
    Null = 0,

    /// <summary>A signed 64-bit integer.</summary>
    Integer = 1,

    /// <summary>A double. SQLite stores NaN as NULL.</summary>
    Real = 2,

    /// <summary>Text, normally UTF-8, although a client can send any bytes as text.</summary>
    Text = 3,

    /// <summary>A byte sequence.</summary>
    Blob = 4,

    /// <summary>A blob of zeros. Valid only as a parameter.</summary>
    Zeros = 5,
}

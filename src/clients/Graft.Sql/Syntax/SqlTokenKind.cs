namespace Graft.Sqlite;

/// <summary>The token kinds that <see cref="SqlTokenReader"/> distinguishes.</summary>
internal enum SqlTokenKind : byte
{
    /// <summary>A keyword or an unquoted identifier, depending on the context.</summary>
    Word,

    /// <summary>An identifier in double quotes, backticks or brackets.</summary>
    Name,

    /// <summary>A string in single quotes, which SQLite also accepts where an identifier is expected.</summary>
    Text,

    /// <summary>A blob literal, such as <c>x'00ff'</c>.</summary>
    Blob,

    /// <summary>An integer or real literal.</summary>
    Number,

    /// <summary>A parameter, including its prefix character.</summary>
    Parameter,

    /// <summary>An opening parenthesis.</summary>
    Open,

    /// <summary>A closing parenthesis.</summary>
    Close,

    /// <summary>A comma.</summary>
    Comma,

    /// <summary>The dot between two names.</summary>
    Dot,

    /// <summary>A semicolon, which ends a statement.</summary>
    Semicolon,

    /// <summary>An operator.</summary>
    Sign,

    /// <summary>Input that SQLite rejects as an <c>unrecognized token</c>.</summary>
    Illegal,

    /// <summary>Whitespace or a comment.</summary>
    Blank,
}

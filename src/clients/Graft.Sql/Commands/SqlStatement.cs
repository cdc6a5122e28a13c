using System.Text;

namespace Graft.Sqlite;

/// <summary>A SQL text and its parameters. The statements run up to the first error, and each has a result.</summary>
/// <param name="Sql">The SQL text, with any number of statements.</param>
/// <param name="Parameters">
/// The parameters. Named ones are available to every statement, and positional ones are consumed in order.
/// </param>
public sealed record SqlStatement(string Sql, IReadOnlyList<SqlParameter> Parameters)
{
    // Null if the text was given as a string.
    private readonly ReadOnlyMemory<byte>? _utf8;

    /// <summary>Creates a statement without parameters.</summary>
    /// <param name="sql">The SQL text.</param>
    public SqlStatement(string sql)
        : this(sql, []) { }

    private SqlStatement(ReadOnlyMemory<byte> utf8, IReadOnlyList<SqlParameter> parameters)
        : this((string)null!, parameters) => _utf8 = utf8;

    /// <summary>The SQL text, with any number of statements.</summary>
    public string Sql
    {
        get => field ??= Encoding.UTF8.GetString(_utf8.GetValueOrDefault().Span);
        init => (field, _utf8) = (value, null);
    } = Sql;

    /// <summary>
    /// The number of rows that each statement in the text must change or, for a statement that returns rows, must
    /// return. Null accepts any number. A mismatch rolls back the whole request and is reported as
    /// <see cref="SqlFailure.RowCountMismatch"/>. Supported only in writes and interactive transactions.
    /// </summary>
    /// <exception cref="ArgumentOutOfRangeException">The value is negative.</exception>
    public long? ExpectedRowCount
    {
        get;
        init
        {
            ArgumentOutOfRangeException.ThrowIfNegative(value.GetValueOrDefault(), nameof(value));
            field = value;
        }
    }

    /// <summary>The length of the SQL text in UTF-8 bytes.</summary>
    internal int TextBytes => _utf8?.Length ?? Encoding.UTF8.GetByteCount(Sql);

    /// <summary>Whether the text is the single statement <c>VACUUM</c>.</summary>
    internal bool IsVacuum =>
        (_utf8 is not { } utf8 || SqlText.Contains(utf8.Span, "VACUUM"u8)) && SqlText.IsVacuum(Sql);

    /// <summary>False if the text can't begin with <c>CREATE</c> or <c>DROP</c>. Never converts the text.</summary>
    internal bool MayCreateOrDrop =>
        _utf8 is not null
        || Sql.AsSpan().TrimStart() is ['c' or 'C' or 'd' or 'D', 'r' or 'R', ..] or ['-' or '/' or ';', ..];

    /// <summary>
    /// Creates a statement from UTF-8 text, such as part of a network request. The bytes go into a command or to SQLite
    /// without conversion, and <see cref="Sql"/> is decoded only on demand.
    /// </summary>
    /// <param name="sql">The SQL text. Must be valid UTF-8 and must not be modified afterwards.</param>
    /// <param name="parameters">The parameters, if any.</param>
    public static SqlStatement FromUtf8(ReadOnlyMemory<byte> sql, IReadOnlyList<SqlParameter>? parameters = null) =>
        new(sql, parameters ?? []);

    /// <summary>
    /// Splits the text into single statements, each with the parameters it uses. Returns an empty list if the text has
    /// only whitespace and comments.
    /// </summary>
    public IReadOnlyList<SqlStatement> Split() => StatementSplit.Split(this);

    /// <summary>
    /// Returns whether two statements are equal, regardless of whether their text was given as a string or as UTF-8.
    /// </summary>
    /// <param name="other">The statement to compare with.</param>
    public bool Equals(SqlStatement? other) =>
        other is not null
        && HasTextOf(other)
        && ExpectedRowCount == other.ExpectedRowCount
        && EqualityComparer<IReadOnlyList<SqlParameter>>.Default.Equals(Parameters, other.Parameters);

    /// <inheritdoc/>
    public override int GetHashCode() => unchecked((TextBytes * 397) ^ Parameters.Count);

    /// <summary>Whether another statement has the same SQL text.</summary>
    internal bool HasTextOf(SqlStatement other) =>
        _utf8 is { } one && other._utf8 is { } two ? one.Span.SequenceEqual(two.Span) : Sql == other.Sql;

    /// <summary>Writes the SQL text with a length prefix.</summary>
    internal void WriteText(SqlByteWriter writer)
    {
        if (_utf8 is { } utf8)
        {
            writer.WriteBlob(utf8.Span);
        }
        else
        {
            writer.WriteText(Sql);
        }
    }

    /// <summary>Returns the text in UTF-8, without copying it if it was given in that encoding.</summary>
    internal ReadOnlySpan<byte> ToUtf8() => _utf8 is { } utf8 ? utf8.Span : Encoding.UTF8.GetBytes(Sql);
}

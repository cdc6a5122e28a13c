namespace Graft.Sqlite;

/// <summary>A SQL token: a word, literal or punctuation.</summary>
/// <param name="Start">The byte offset in the text.</param>
/// <param name="Length">The length in bytes.</param>
/// <param name="Partner">For a parenthesis, the index of the matching token. −1 if there is none.</param>
/// <param name="Kind">
/// The token's kind. Valid only if the text was tokenized exactly like SQLite (see <see cref="SqlTokens.IsExact"/>).
/// </param>
internal readonly record struct SqlToken(int Start, int Length, int Partner, SqlTokenKind Kind = default);

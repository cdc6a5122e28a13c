using System.Text;

namespace Graft.Sqlite;

/// <summary>Finds the end of a statement like SQLite (<c>sqlite3_complete</c> in complete.c).</summary>
internal static class StatementEnd
{
    private enum State
    {
        /// <summary>No significant token has been read yet.</summary>
        Start,
        Explain,
        Create,
        CreateTemp,

        /// <summary>The statement doesn't create a trigger.</summary>
        Other,
        Trigger,

        /// <summary>After a semicolon in a trigger body.</summary>
        TriggerStatement,

        /// <summary>After <c>; END</c>.</summary>
        TriggerEnd,
    }

    /// <summary>
    /// Returns the length of a text's first statement, including the terminating semicolon and any leading ones. If the
    /// statement is unterminated, returns the length of the whole text.
    /// </summary>
    /// <param name="sql">The SQL text.</param>
    /// <param name="isEmpty">Whether the text has only whitespace, comments and semicolons.</param>
    internal static int Find(ReadOnlySpan<byte> sql, out bool isEmpty)
    {
        State state = State.Start;
        isEmpty = true;
        for (int at = 0; at < sql.Length; )
        {
            int end = SqlTokenReader.EndOf(sql, at, out SqlTokenKind kind);
            if (kind == SqlTokenKind.Semicolon && !isEmpty)
            {
                if (state is not (State.Trigger or State.TriggerStatement))
                {
                    return end;
                }

                state = State.TriggerStatement;
            }
            else if (kind is not (SqlTokenKind.Blank or SqlTokenKind.Semicolon))
            {
                isEmpty = false;
                state = state == State.Other ? state : Next(state, sql[at..end]);
            }

            at = end;
        }

        return sql.Length;
    }

    private static State Next(State state, ReadOnlySpan<byte> word) =>
        state switch
        {
            State.Start when Is(word, "EXPLAIN"u8) => State.Explain,
            State.Explain when Is(word, "QUERY"u8) || Is(word, "PLAN"u8) => State.Explain,
            State.Start or State.Explain when Is(word, "CREATE"u8) => State.Create,
            State.Create when Is(word, "TEMP"u8) || Is(word, "TEMPORARY"u8) => State.CreateTemp,
            State.Create or State.CreateTemp when Is(word, "TRIGGER"u8) => State.Trigger,
            State.TriggerStatement when Is(word, "END"u8) => State.TriggerEnd,
            State.Trigger or State.TriggerStatement or State.TriggerEnd => State.Trigger,
            _ => State.Other,
        };

    private static bool Is(ReadOnlySpan<byte> word, ReadOnlySpan<byte> other) => Ascii.EqualsIgnoreCase(word, other);
}

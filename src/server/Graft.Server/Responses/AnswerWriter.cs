using System.Buffers;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>Writes a complete response in rqlite's format: <c>{"results":[…]}</c>.</summary>
internal sealed class AnswerWriter
{
    private readonly GoJson _json;
    private readonly AnswerForm _form;

    internal AnswerWriter(IBufferWriter<byte> output, AnswerForm form) =>
        (_json, _form) = (new GoJson(output, form.IsPretty), form);

    /// <summary>Writes the response.</summary>
    /// <param name="answer">The request's results.</param>
    /// <param name="statements">
    /// The request's statements, or null if they are no longer known. Clients expect one result per SQL text.
    /// </param>
    /// <param name="isAllOrNothing">Whether the statements after the first error were skipped.</param>
    /// <param name="tail">The metadata that follows the results.</param>
    internal void Write(
        SqlAnswer answer,
        IReadOnlyList<SqlStatement>? statements,
        bool isAllOrNothing,
        ResponseMetadata tail = default
    )
    {
        _json.BeginObject();
        WriteResults(answer, statements, isAllOrNothing, tail.Elapsed);
        WriteTail(answer.Refusal?.Message, tail);
    }

    /// <summary>Writes the outcome of a write, followed by the fields of the write's own response.</summary>
    internal void Write(WriteOutcome outcome)
    {
        _json.BeginObject();
        _json.Name("outcome");
        _json.Text(outcome.Name);
        if (outcome.Index is { } index)
        {
            _json.Name("index");
            _json.Number(index);
        }

        if (outcome.Message is { } message)
        {
            _json.Name("message");
            _json.Text(message);
        }

        if (outcome.Answer is { } answer)
        {
            WriteResults(answer, statements: null, isAllOrNothing: false, elapsed: null);
        }

        WriteTail(outcome.Answer?.Refusal?.Message, default);
    }

    private void WriteResults(
        SqlAnswer answer,
        IReadOnlyList<SqlStatement>? statements,
        bool isAllOrNothing,
        TimeSpan? elapsed
    )
    {
        _json.Name("results");
        _json.BeginArray();
        if (answer is { Refusal: { } whole, Results.Count: 0 })
        {
            // rqlite clients look for errors only in the results, and would treat an empty list as success.
            WriteResult(new Reported(whole), elapsed);
        }
        else
        {
            foreach (
                Reported result in _form.IsOfEachStatement
                    ? answer.Results.Select((each, i) => new Reported(each, i >= answer.RolledBackFrom ? 0 : null))
                    : ByText(answer, statements, isAllOrNothing)
            )
            {
                WriteResult(result, elapsed);
            }
        }

        _json.EndArray();
    }

    /// <summary>Writes a response with no results and an optional error.</summary>
    internal void WriteError(string? error, ResponseMetadata tail = default)
    {
        _json.BeginObject();
        _json.Name("results");
        _json.BeginArray();
        _json.EndArray();
        WriteTail(error, tail);
    }

    /// <summary>Marks a result whose statement was rolled back with its transaction.</summary>
    internal static void WriteRolledBack(GoJson json, bool isRolledBack)
    {
        if (isRolledBack)
        {
            json.Name("rolled_back");
            json.Boolean(true);
        }
    }

    // A SQL text may contain several statements. The text's result is the first error, or else the last statement's
    // result.
    private static IEnumerable<Reported> ByText(
        SqlAnswer answer,
        IReadOnlyList<SqlStatement>? statements,
        bool isAllOrNothing
    )
    {
        int next = 0;
        int count = statements?.Count ?? (answer.Results is [.., var final] ? final.Item + 1 : 0);
        for (int item = 0; item < count; item++)
        {
            SqlResult? last = null;
            (int first, int succeeded) = (next, 0);
            for (; next < answer.Results.Count && answer.Results[next].Item == item; next++)
            {
                last = last is SqlFailure ? last : answer.Results[next];
                succeeded += last is SqlFailure ? 0 : 1;
            }

            if (last is not null || statements is null || statements[item].Sql.Length > 0)
            {
                yield return new Reported(
                    last,
                    last is not null && answer.RolledBackFrom is { } from && from < next
                        ? Math.Max(0, from - first)
                        : null,
                    last is SqlFailure ? FailedStatement.Find(statements?[item], succeeded) : null
                );
            }

            // Texts that didn't run have no results.
            bool isEnd = next == answer.Results.Count;
            if (last is SqlFailure ? isAllOrNothing || isEnd : isEnd && answer.RolledBackFrom is not null)
            {
                yield break;
            }
        }
    }

    private void WriteTail(string? error, ResponseMetadata tail)
    {
        if (error is not null)
        {
            _json.Name("error");
            _json.Text(error);
        }

        if (tail.Warning is { } warning)
        {
            _json.Name("warning");
            _json.Text(warning);
        }

        WriteTime(tail.Elapsed);
        if (tail.Sequence is { } sequence)
        {
            _json.Name("sequence_number");
            _json.Number(sequence);
        }

        if (tail.RaftIndex is { } index)
        {
            _json.Name("raft_index");
            _json.Number(index);
        }

        _json.EndObject();
    }

    private void WriteTime(TimeSpan? elapsed)
    {
        if (elapsed is { } time)
        {
            _json.Name("time");
            _json.Number(time.TotalSeconds);
        }
    }

    // Clients expect a time in each result. Results must be identical on all nodes and so contain no measured time.
    // Report the whole request's time instead.
    private void WriteResult(Reported result, TimeSpan? elapsed)
    {
        _json.BeginObject();
        switch (result.Result)
        {
            case SqlFailure failure:
                _json.Name("error");
                _json.Text(failure.Message);
                if (_form.HasErrorCodes)
                {
                    WriteErrorCodes(failure);
                }

                if (failure.RowCountMismatch is { } mismatch)
                {
                    _json.Name("expected_rows");
                    _json.Number(mismatch.Expected);
                    _json.Name("actual_rows");
                    _json.Number(mismatch.Actual);
                }

                if (result.Statement is var (index, sql))
                {
                    _json.Name("statement");
                    _json.Number((long)index);
                    if (sql is not null)
                    {
                        _json.Name("sql");
                        _json.Text(sql);
                    }
                }

                elapsed = null;
                break;
            case SqlRows rows when _form.IsAssociative:
                WriteAssociative(rows);
                break;
            case SqlRows rows:
                WriteRows(rows);
                break;
            case SqlChange change when !_form.IsOfQuery && result.RolledBackFrom is null:
                WriteChange(change);
                break;
            default:
                WriteNothing();
                break;
        }

        WriteRolledBack(_json, result.RolledBackFrom == 0);
        if (result.RolledBackFrom is > 0 and int from)
        {
            _json.Name("rolled_back_from");
            _json.Number((long)from);
        }

        WriteTime(elapsed);
        _json.EndObject();
    }

    private void WriteErrorCodes(SqlFailure failure)
    {
        _json.Name("error_v2");
        _json.BeginObject();
        _json.Name("message");
        _json.Text(failure.Message);
        _json.Name("sqlite");
        _json.BeginObject();
        _json.Name("code");
        _json.Number((long)(failure.Code & 0xFF));
        _json.Name("extended_code");
        _json.Number((long)failure.Code);
        _json.EndObject();
        _json.EndObject();
    }

    private void WriteChange(SqlChange change)
    {
        if (change.LastRowId != 0)
        {
            _json.Name("last_insert_id");
            _json.Number(change.LastRowId);
        }

        if (change.RowsAffected != 0)
        {
            _json.Name("rows_affected");
            _json.Number(change.RowsAffected);
        }

        WriteNothing();
    }

    // In the associative format, null means "not a query" and an empty array means "no rows".
    private void WriteNothing()
    {
        if (!_form.IsAssociative)
        {
            return;
        }

        _json.Name("rows");
        if (_form.IsOfQuery)
        {
            _json.BeginArray();
            _json.EndArray();
        }
        else
        {
            _json.Null();
        }
    }

    private void WriteRows(SqlRows rows)
    {
        RowShape shape = RowShape.Of(rows, _form);
        shape.WriteHead(_json);
        if (rows.Count == 0)
        {
            return;
        }

        _json.Name("values");
        _json.BeginArray();
        for (int i = 0; i < rows.Count; i++)
        {
            shape.WriteRow(_json, rows[i]);
        }

        _json.EndArray();
    }

    private void WriteAssociative(SqlRows rows)
    {
        RowShape shape = RowShape.Of(rows, _form);
        _json.Name("types");
        _json.BeginObject();
        foreach (int column in shape.ByName)
        {
            _json.Name(shape.Names[column]);
            _json.Text(shape.Types[column]);
        }

        _json.EndObject();
        shape.WriteTyping(_json);
        _json.Name("rows");
        _json.BeginArray();
        for (int i = 0; i < rows.Count; i++)
        {
            ReadOnlySpan<SqlValue> row = rows[i];
            _json.BeginObject();
            foreach (int column in shape.ByName)
            {
                _json.Name(shape.Names[column]);
                ValueWriter.Write(_json, row[column], shape.Kinds[column], _form.Typing);
            }

            _json.EndObject();
        }

        _json.EndArray();
    }

    /// <summary>An element of the response's results.</summary>
    /// <param name="Result">The result, or null for a text without statements.</param>
    /// <param name="RolledBackFrom">The position of the text's first statement that a failure has rolled back.</param>
    /// <param name="Statement">The failed statement, if its text has several.</param>
    private readonly record struct Reported(
        SqlResult? Result,
        int? RolledBackFrom = null,
        FailedStatement? Statement = null
    );
}

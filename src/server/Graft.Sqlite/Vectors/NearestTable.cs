using System.Runtime.InteropServices;

namespace Graft.Sqlite;

/// <summary>
/// The table-valued function <c>vector_top_k(index, vector, k)</c>, with the columns of libSQL's (vectorvtab.c).
/// </summary>
/// <remarks>
/// This class connects <see cref="NearestSearch"/> to SQLite (https://sqlite.org/vtab.html#table_valued_functions).
/// </remarks>
internal sealed unsafe class NearestTable(VectorSearch vectors) : ReadOnlyTable(vectors.Connection.Library, Definition)
{
    internal const string Name = "vector_top_k";

    /// <summary>The number of hidden columns, which precede the column <c>id</c>.</summary>
    internal const int ArgumentCount = 3;

    private const string Definition = "CREATE TABLE x(idx HIDDEN, vector HIDDEN, k HIDDEN, id)";

    // SQLITE_INDEX_CONSTRAINT_EQ.
    private const byte IsEqual = 2;

    /// <summary>Registers the table on the connection of a vector search.</summary>
    /// <exception cref="SqliteException">SQLite rejected the registration.</exception>
    internal static void Register(VectorSearch search)
    {
        new NearestTable(search).AddTo(search.Connection, Name);
        search.Connection.PrepareIfValid($"SELECT 1 FROM {Name}")?.Dispose();
    }

    protected override int ChoosePlan(nint indexInfo)
    {
        var info = (IndexInfo*)indexInfo;
        int passed = 0;
        for (int argument = 0; argument < ArgumentCount; argument++)
        {
            (int usable, bool isGiven) = (-1, false);
            for (int i = 0; i < info->ConstraintCount; i++)
            {
                Constraint constraint = info->Constraints[i];
                bool isArgument = constraint.Column == argument && constraint.Operator == IsEqual;
                isGiven |= isArgument;
                usable = isArgument && constraint.IsUsable != 0 ? i : usable;
            }

            if (usable >= 0)
            {
                info->Usages[usable] = new ConstraintUsage { Argument = ++passed, IsOmitted = 1 };
            }
            else if (isGiven)
            {
                // The argument comes from another table, which must precede this one in the join.
                return ResultCode.Constraint;
            }
        }

        // Every search scans a table, so the planner should make it the outer loop.
        (info->EstimatedCost, info->EstimatedRows) = (1e9, 10);
        return ResultCode.Ok;
    }

    protected override ITableCursor OpenCursor() => new SearchCursor(new NearestSearch(vectors));

    private sealed class SearchCursor(NearestSearch search) : ITableCursor
    {
        public bool IsAtEnd => search.IsAtEnd;

        public long RowId => search.RowId;

        public void Dispose() => search.Dispose();

        public int Start(int count, nint* values)
        {
            search.Start(count, values);
            return ResultCode.Ok;
        }

        public int MoveNext()
        {
            search.MoveNext();
            return ResultCode.Ok;
        }

        public void ReturnColumn(nint context, int column)
        {
            if (column == ArgumentCount)
            {
                search.ReturnKey(context);
            }
            else
            {
                search.ReturnArgument(context, column);
            }
        }
    }

    // The first members of sqlite3_index_info (https://sqlite.org/c3ref/index_info.html).
    [StructLayout(LayoutKind.Sequential)]
    private struct IndexInfo
    {
        internal int ConstraintCount;
        internal Constraint* Constraints;
        internal int OrderCount;
        internal nint Orders;
        internal ConstraintUsage* Usages;
        internal int PlanNumber;
        internal byte* PlanText;
        internal int MustFreePlanText;
        internal int IsOrdered;
        internal double EstimatedCost;
        internal long EstimatedRows;
    }

    [StructLayout(LayoutKind.Sequential)]
    private struct Constraint
    {
        internal int Column;
        internal byte Operator;
        internal byte IsUsable;
        internal int TermOffset;
    }

    [StructLayout(LayoutKind.Sequential)]
    private struct ConstraintUsage
    {
        internal int Argument;
        internal byte IsOmitted;
    }
}

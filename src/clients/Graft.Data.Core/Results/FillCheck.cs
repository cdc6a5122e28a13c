using System.Data;
using System.Data.Common;

namespace Graft.Data;

/// <summary>Rejects rows that a <see cref="DataTable"/> with existing columns would silently change.</summary>
internal sealed class FillCheck
{
    private readonly DataTable _table;
    private readonly DataColumn?[] _columns;
    private readonly int[] _key;

    internal FillCheck(IDataRecord result, DataTable table, DataTableMapping? mapping)
    {
        (_table, _columns) = (table, new DataColumn?[result.FieldCount]);
        var names = new HashSet<string>(StringComparer.OrdinalIgnoreCase);
        for (int ordinal = 0; ordinal < _columns.Length; ordinal++)
        {
            // The adapter appends a number to a repeated name. Such columns aren't checked.
            string name = result.GetName(ordinal);
            int mapped = mapping?.ColumnMappings.IndexOf(name) ?? -1;
            _columns[ordinal] = names.Add(name)
                ? table.Columns[mapped < 0 ? name : mapping!.ColumnMappings[mapped].DataSetColumn]
                : null;
        }

        int[] key = Array.ConvertAll(table.PrimaryKey, column => Array.IndexOf(_columns, column));
        bool hasText = Array.Exists(table.PrimaryKey, static column => column.DataType == typeof(string));
        _key = hasText && !key.Contains(-1) ? key : [];
    }

    /// <summary>Whether a column of a type would lose part of a value.</summary>
    internal static bool IsLossy(object value, Type type) =>
        (value, Type.GetTypeCode(type)) switch
        {
            (double real, >= TypeCode.SByte and <= TypeCode.UInt64) => !double.IsInteger(real),
            (long integer, TypeCode.Double) => (Int128)(double)integer != integer,
            (byte[], TypeCode.String) => true,
            _ => false,
        };

    internal void Check(object[] values)
    {
        for (int ordinal = 0; ordinal < _columns.Length; ordinal++)
        {
            if (_columns[ordinal] is { } column && IsLossy(values[ordinal], column.DataType))
            {
                throw new InvalidCastException(
                    $"The {column.DataType.Name} column '{column.ColumnName}' can't store a value of the result "
                        + "without changing it. Fill a new DataTable, or use CAST to give the column one type."
                );
            }
        }

        if (
            _key.Length > 0
            && _table.Rows.Find(Array.ConvertAll(_key, ordinal => values[ordinal])) is { } row
            && Array.Exists(_key, ordinal =>
                row[_columns[ordinal]!] is string old && values[ordinal] is string text && old != text
            )
        )
        {
            throw new ConstraintException(
                $"The table '{_table.TableName}' would merge two rows whose keys differ, for example in case or "
                    + "trailing spaces. Set its CaseSensitive property, or remove its PrimaryKey."
            );
        }
    }
}

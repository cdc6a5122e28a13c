using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Text;
using Graft.Sqlite;

namespace Graft.Data;

/// <summary>A cursor over the rows of one result. Converts values as <c>Microsoft.Data.Sqlite</c> does.</summary>
/// <param name="rows">The rows, or their first chunk.</param>
/// <param name="names">The column names.</param>
internal sealed class ResultRows(SqlRows rows, IReadOnlyList<string> names)
{
    private readonly SqlValueKind[] _kinds = new SqlValueKind[rows.Columns.Count];
    private SqlRows _rows = rows;
    private int _row = -1;
    private Dictionary<string, int>? _ordinals;

    /// <summary>Whether any row has been received.</summary>
    internal bool HasRows { get; private set; } = rows.Count > 0;

    /// <summary>Whether all rows have been read.</summary>
    internal bool IsFinished { get; private set; }

    /// <summary>The number of columns.</summary>
    internal int FieldCount => names.Count;

    /// <summary>The column metadata from the cluster.</summary>
    internal IReadOnlyList<SqlColumn> Columns => _rows.Columns;

    /// <summary>The chunk that is being read.</summary>
    internal SqlRows Chunk => _rows;

    /// <summary>The result's profile, once metadata has been requested.</summary>
    internal ResultProfile? Profile { get; set; }

    /// <summary>The check for the table that a data adapter fills with these rows.</summary>
    internal FillCheck? FillCheck { get; set; }

    /// <summary>Advances to the next row of the current chunk, if there is one.</summary>
    internal bool MoveNext()
    {
        if (_row + 1 < _rows.Count)
        {
            _row++;
            return true;
        }

        return false;
    }

    /// <summary>Continues with the next chunk of the same result.</summary>
    internal void ContinueWith(SqlRows next)
    {
        (_rows, _row) = (next, -1);
        HasRows |= next.Count > 0;
    }

    /// <summary>Marks the end of the rows.</summary>
    internal void End() => IsFinished = true;

    internal string GetName(int ordinal) => names[Check(ordinal)];

    internal int GetOrdinal(string name)
    {
        if (_ordinals is null)
        {
            _ordinals = new Dictionary<string, int>(StringComparer.Ordinal);
            for (int i = 0; i < names.Count; i++)
            {
                _ordinals[names[i]] = i;
            }
        }

        if (_ordinals.TryGetValue(name, out int ordinal))
        {
            return ordinal;
        }

        string[] alike = [.. _ordinals.Keys.Where(each => each.Equals(name, StringComparison.OrdinalIgnoreCase))];
        return alike switch
        {
            [] => throw new ArgumentOutOfRangeException(nameof(name), name, message: null),
            [var only] => _ordinals[only],
            _ => throw new InvalidOperationException(
                $"The name '{name}' is ambiguous between columns '{alike[0]}' and '{alike[1]}'. Specify one using its "
                    + "exact case."
            ),
        };
    }

    internal string GetDataTypeName(int ordinal)
    {
        string declared = Columns[Check(ordinal)].DeclaredType;
        if (declared.Length > 0)
        {
            int size = declared.IndexOf('(', StringComparison.Ordinal);
            return size < 0 ? declared : declared[..size];
        }

        return Peek(ordinal).Kind switch
        {
            SqlValueKind.Integer => "INTEGER",
            SqlValueKind.Real => "REAL",
            SqlValueKind.Text => "TEXT",
            _ => "BLOB",
        };
    }

    /// <summary>
    /// Returns the type of the current value. For NULL, uses the type of the last non-null value inspected, or else the
    /// declared type.
    /// </summary>
    [return: DynamicallyAccessedMembers(
        DynamicallyAccessedMemberTypes.PublicProperties | DynamicallyAccessedMemberTypes.PublicFields
    )]
    internal Type GetFieldType(int ordinal)
    {
        SqlValueKind kind = Peek(ordinal).Kind;
        _kinds[ordinal] = kind == SqlValueKind.Null ? _kinds[ordinal] : kind;
        return TypeOf(_kinds[ordinal] == SqlValueKind.Null ? Affinity(GetDataTypeName(ordinal)) : _kinds[ordinal]);
    }

    /// <summary>Returns the .NET type for a SQLite storage class, or <see cref="object"/> for null.</summary>
    [return: DynamicallyAccessedMembers(
        DynamicallyAccessedMemberTypes.PublicProperties | DynamicallyAccessedMemberTypes.PublicFields
    )]
    internal static Type TypeOf(SqlValueKind? kind) =>
        kind switch
        {
            null => typeof(object),
            SqlValueKind.Integer => typeof(long),
            SqlValueKind.Real => typeof(double),
            SqlValueKind.Text => typeof(string),
            _ => typeof(byte[]),
        };

    /// <summary>
    /// Returns the likely storage class for a declared type: SQLite's affinity, except that NUMERIC maps to text.
    /// </summary>
    internal static SqlValueKind Affinity(string declared)
    {
        bool Has(string part) => declared.Contains(part, StringComparison.OrdinalIgnoreCase);
        return Has("INT") ? SqlValueKind.Integer
            : Has("CHAR") || Has("CLOB") || Has("TEXT") ? SqlValueKind.Text
            : Has("BLOB") ? SqlValueKind.Blob
            : Has("REAL") || Has("FLOA") || Has("DOUB") ? SqlValueKind.Real
            : SqlValueKind.Text;
    }

    internal bool IsDBNull(int ordinal) => Current(ordinal).IsNull;

    internal object GetValue(int ordinal) => ToObject(Current(ordinal));

    internal static object ToObject(in SqlValue value) =>
        value.Kind switch
        {
            SqlValueKind.Integer => value.Integer,
            SqlValueKind.Real => value.Real,
            SqlValueKind.Text => StoredValue.ToText(value),
            SqlValueKind.Null => DBNull.Value,
            _ => StoredValue.ToBlob(value),
        };

    internal long GetInt64(int ordinal) => StoredValue.ToInteger(NotNull(ordinal));

    internal double GetDouble(int ordinal) => StoredValue.ToReal(NotNull(ordinal));

    internal string GetString(int ordinal) => StoredValue.ToText(NotNull(ordinal));

    internal byte[] GetBlob(int ordinal) => StoredValue.ToBlob(NotNull(ordinal));

    internal float[] GetVector(int ordinal) => VectorValue.ToArray(NotNull(ordinal));

    internal char GetChar(int ordinal) =>
        NotNull(ordinal) is { Kind: SqlValueKind.Text } && GetString(ordinal) is [var only]
            ? only
            : checked((char)GetInt64(ordinal));

    internal decimal GetDecimal(int ordinal) =>
        decimal.Parse(
            GetString(ordinal),
            NumberStyles.Number | NumberStyles.AllowExponent,
            CultureInfo.InvariantCulture
        );

    internal DateTime GetDateTime(int ordinal)
    {
        if (IsNumber(ordinal))
        {
            return JulianDay.ToTime(GetDouble(ordinal));
        }

        DateTime time = DateTime.Parse(GetString(ordinal), CultureInfo.InvariantCulture);
        return time.Kind == DateTimeKind.Local ? time.ToUniversalTime() : time;
    }

    internal DateTimeOffset GetDateTimeOffset(int ordinal) =>
        IsNumber(ordinal)
            ? new DateTimeOffset(JulianDay.ToTime(GetDouble(ordinal)), TimeSpan.Zero)
            : DateTimeOffset.Parse(GetString(ordinal), CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal);

    internal TimeSpan GetTimeSpan(int ordinal) =>
        IsNumber(ordinal)
            ? TimeSpan.FromDays(GetDouble(ordinal))
            : TimeSpan.Parse(GetString(ordinal), CultureInfo.CurrentCulture);

    internal Guid GetGuid(int ordinal)
    {
        SqlValue value = NotNull(ordinal);
        return value is { Kind: SqlValueKind.Blob, Bytes.Length: 16 }
            ? new Guid(value.Bytes.Span)
            : new Guid(StoredValue.ToText(value));
    }

    internal Stream GetStream(int ordinal) => new MemoryStream(GetBlob(ordinal), writable: false);

    internal TextReader GetTextReader(int ordinal) =>
        IsDBNull(ordinal) ? new StringReader("") : new StreamReader(GetStream(ordinal), Encoding.UTF8);

    internal long GetBytes(int ordinal, long dataOffset, byte[]? buffer, int bufferOffset, int length)
    {
        using Stream stream = GetStream(ordinal);
        if (buffer is null)
        {
            return stream.Length;
        }

        stream.Position = dataOffset;
        return stream.Read(buffer, bufferOffset, length);
    }

    internal long GetChars(int ordinal, long dataOffset, char[]? buffer, int bufferOffset, int length)
    {
        using var reader = new StreamReader(GetStream(ordinal), Encoding.UTF8);
        string text = reader.ReadToEnd();
        if (buffer is null)
        {
            return text.Length;
        }

        ArgumentOutOfRangeException.ThrowIfGreaterThan(dataOffset, text.Length);
        int start = (int)Math.Max(0, dataOffset);
        int count = Math.Min(length, text.Length - start);
        text.CopyTo(start, buffer, bufferOffset, count);
        return count;
    }

    internal T GetFieldValue<T>(int ordinal)
    {
        if (typeof(T) == typeof(Stream))
        {
            return (T)(object)GetStream(ordinal);
        }

        if (typeof(T) == typeof(TextReader))
        {
            return (T)(object)GetTextReader(ordinal);
        }

        // Each of these getters throws on NULL, so no separate check is needed. The JIT eliminates the other branches.
        if (typeof(T) == typeof(long))
        {
            return (T)(object)GetInt64(ordinal);
        }

        if (typeof(T) == typeof(int))
        {
            return (T)(object)checked((int)GetInt64(ordinal));
        }

        if (typeof(T) == typeof(bool))
        {
            return (T)(object)(GetInt64(ordinal) != 0);
        }

        if (typeof(T) == typeof(double))
        {
            return (T)(object)GetDouble(ordinal);
        }

        return FieldConversion.Find(typeof(T)) is { } convert ? (T)convert(this, ordinal) : GetOther<T>(ordinal);
    }

    private T GetOther<T>(int ordinal)
    {
        if (IsDBNull(ordinal))
        {
            return typeof(T) == typeof(DBNull) || typeof(T) == typeof(object) ? (T)(object)DBNull.Value
                : default(T) is null ? throw IsNull(ordinal)
                : throw new InvalidCastException();
        }

        Type type = Nullable.GetUnderlyingType(typeof(T)) ?? typeof(T);
        type = type.IsEnum ? Enum.GetUnderlyingType(type) : type;
        return type == typeof(string) ? (T)(object)GetString(ordinal)
            : type == typeof(byte[]) ? (T)(object)GetBlob(ordinal)
            : FieldConversion.Find(type) is { } convert ? (T)convert(this, ordinal)
            : (T)GetValue(ordinal);
    }

    private bool IsNumber(int ordinal) => NotNull(ordinal).Kind is SqlValueKind.Integer or SqlValueKind.Real;

    private SqlValue NotNull(int ordinal) =>
        Current(ordinal) is { IsNull: false } value ? value : throw IsNull(ordinal);

    private SqlValue Current(int ordinal) =>
        _row < 0 || IsFinished
            ? throw new InvalidOperationException("No data exists for the row/column.")
            : _rows[_row][Check(ordinal)];

    // Column types can be queried before the first row is read.
    private SqlValue Peek(int ordinal)
    {
        Check(ordinal);
        return IsFinished || _rows.Count == 0 ? SqlValue.Null : _rows[Math.Max(0, _row)][ordinal];
    }

    private int Check(int ordinal) =>
        ordinal >= 0 && ordinal < names.Count
            ? ordinal
            : throw new ArgumentOutOfRangeException(nameof(ordinal), ordinal, message: null);

    private static InvalidOperationException IsNull(int ordinal) =>
        new(
            $"The data is NULL at ordinal {ordinal}. This method can't be called on NULL values. Check using IsDBNull "
                + "before calling."
        );
}

using System.Globalization;
using System.Runtime.InteropServices;

namespace Graft.Sqlite.Tests;

/// <summary>Tests the vector functions. The expected values come from @libsql/client 0.18.0 on a local file.</summary>
public sealed class VectorFunctionTests
{
    [Fact]
    public async Task Every_type_has_the_blob_text_and_distance_of_libsql()
    {
        (string Function, string Blob, string Text, double Cosine, double Euclidean)[] cases =
        [
            ("vector", "0000803F000020C09A99993E", "[1,-2.5,0.3]", 1.4833748, 5.5803227),
            ("vector32", "0000803F000020C09A99993E", "[1,-2.5,0.3]", 1.4833748, 5.5803227),
            ("vector64", "000000000000F03F00000000000004C0333333333333D33F02", "[1,-2.5,0.3]", 1.4833748, 5.5803227),
            ("vector16", "003C00C1CD3405", "[1,-2.5,0.300049]", 1.4833642, 5.5803075),
            ("vectorb16", "803F20C0993E06", "[1,-2.5,0.298828]", 1.4836291, 5.5806799),
            // libSQL leaves the padding byte uninitialized.
            ("vector8", "FF00CC00E1E0603C000020C0000104", "[1,-2.5,0.3]", 1.4833751, 5.5803227),
            ("vector1bit", "050D03", "[1,-1,1]", 2, 0),
        ];
        await using TestDatabase database = await TestDatabase.OpenAsync();

        foreach ((string function, string blob, string text, double cosine, double euclidean) in cases)
        {
            string left = $"{function}('[1,-2.5,0.3]')";
            string both = $"{left}, {function}('[-3,1,2]')";
            Assert.Equal($"'{blob}'|'{text}'", await BothAsync(database, $"hex({left}), vector_extract({left})"));
            Assert.Equal("1", await BothAsync(database, $"abs(vector_distance_cos({both}) - {Sql(cosine)}) < 1e-6"));
            if (euclidean > 0)
            {
                Assert.Equal(
                    "1",
                    await BothAsync(database, $"abs(vector_distance_l2({both}) - {Sql(euclidean)}) < 1e-6")
                );
            }
        }
    }

    [Fact]
    public async Task Edge_cases_have_the_results_of_libsql()
    {
        (string Sql, string Result)[] cases =
        [
            ("vector('[]'), vector64('[ ]'), vector1bit('[]')", "x''|x'02'|x'001003'"),
            ("vector8('[]'), vector_extract(x'')", "x'0000000000000000000004'|'[]'"),
            ("vector1bit('[1,1,1,1,1,1,1,1,1]')", "x'ff01001703'"),
            ("vector_extract(vector8('[7,7]')), vector(x'0000803f01')", "'[7,7]'|x'0000803f'"),
            ("vector32(vector64('[1]')), vector16(vector1bit('[-3]'))", "x'0000803f'|x'00bc05'"),
            (
                "vector_extract(' [ 1234565, 0.0001, 1e-5, -0, 1e6, 100000.5, +.5, 5., 1E20] ')",
                "'[1.23457e+06,0.0001,1e-05,0,1e+06,100001,0.5,5,1e+20]'"
            ),
            ("vector_distance_cos('[0,0]', '[1,2]'), vector_distance_l2('[0,0]', '[3,4]')", "NULL|5"),
            ("vector_distance_cos('[0.1,0.7]', '[0.1,0.7]'), vector_distance_l2('[1]', '[1]')", "0|0"),
            ("libsql_vector_idx(7, 'any')", "7"),
        ];
        await using TestDatabase database = await TestDatabase.OpenAsync();

        foreach ((string sql, string result) in cases)
        {
            Assert.Equal(result, await BothAsync(database, sql));
        }
    }

    [Fact]
    public async Task Extreme_magnitudes_neither_overflow_nor_underflow()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();

        string distances = await BothAsync(
            database,
            "vector_distance_cos('[1e30,0]', '[-1e30,0]'), vector_distance_cos('[1e-30,0]', '[0,1e-30]')"
        );

        Assert.Equal("2|1", distances);
    }

    [Fact]
    public async Task Invalid_vectors_get_clear_errors()
    {
        (string Sql, string Error)[] cases =
        [
            ("vector('1,2')", "must start with '['"),
            ("vector('[')", "must end with ']'"),
            ("vector('[1] x')", "must end with ']'"),
            ("vector('[1,]')", "invalid float at position 1: ''"),
            ("vector('[1 2]')", "invalid float at position 0: '1 2'"),
            ("vector('[1,NaN]')", "invalid float at position 1: 'NaN'"),
            ("vector64('[1e999]')", "invalid float at position 0"),
            ("vector('[0,1e39]')", "position 1 is NaN, infinite or too large"),
            ("vector16('[70000]')", "position 0 is NaN, infinite or too large"),
            ("vector8('[-3e38,3e38]')", "is NaN, infinite or too large"),
            ("vector(x'0000c07f')", "position 0 is NaN"),
            ("vector_distance_cos(x'0000803f0000c07f', '[1,2]')", "position 1 is NaN"),
            ("vector_distance_l2('[1]', x'0000807f')", "position 0 is NaN"),
            ("vector(NULL)", "got NULL, expected TEXT or BLOB"),
            ("vector_distance_cos(1, '[1]')", "got INTEGER"),
            ("vector(x'0000803f0000')", "a blob of 6 bytes isn't a valid F32_BLOB vector"),
            ("vector(x'000003')", "isn't a valid F1BIT_BLOB"),
            ("vector(x'00ff03')", "isn't a valid F1BIT_BLOB"),
            ("vector(x'000004')", "isn't a valid F8_BLOB"),
            ("vector(x'09')", "unexpected binary type: 9"),
            ("vector(zeroblob(4 * 65537))", "at most 65536 dimensions"),
            ("vector_distance_l2('[1]', '[1,2]')", "must have the same length: 1 != 2"),
            ("vector_distance_cos('[1]', vector64('[1]'))", "must have the same type: 1 != 2"),
            ("vector_distance_l2(vector1bit('[1]'), vector1bit('[1]'))", "not supported for 1-bit"),
        ];
        await using TestDatabase database = await TestDatabase.OpenAsync();

        foreach ((string sql, string error) in cases)
        {
            Assert.Contains(error, await BothAsync(database, sql), StringComparison.Ordinal);
        }
    }

    [Fact]
    public void Any_blob_is_either_a_vector_or_an_error()
    {
        var random = new Random(1);
        int vectors = 0;
        for (int i = 0; i < 2000; i++)
        {
            byte[] blob = [.. Enumerable.Range(0, random.Next(24)).Select(_ => (byte)random.Next(i % 2 == 0 ? 7 : 20))];
            try
            {
                VectorBlob vector = VectorBlob.Read(blob);
                Assert.Equal(vector.Dimensions, vector.ToDoubles().Length);
                Assert.False(VectorDistance.Between(vector, vector, isEuclidean: false, isPortable: true) > 1e-6);
                vectors++;
            }
            catch (SqliteException invalid)
            {
                Assert.StartsWith("vector: ", invalid.Message, StringComparison.Ordinal);
            }
        }

        Assert.InRange(vectors, 300, 1700);
    }

    /// <summary>Scalar arithmetic, which is the same on every processor, gives the same bits.</summary>
    [Fact]
    public void The_distance_in_a_write_does_not_depend_on_the_processor()
    {
        var random = new Random(1);
        for (int count = 1; count < 400; count += 7)
        {
            float[] elements = [.. Enumerable.Range(0, count).Select(_ => random.NextSingle())];
            float[] terms = [.. elements.Select(static element => element * element)];
            for (int length = count; length > 1; length -= length / 2)
            {
                for (int i = 0; i < length / 2; i++)
                {
                    terms[i] += terms[length - (length / 2) + i];
                }
            }

            float distance = VectorDistance.Between(
                VectorBlob.Read(MemoryMarshal.AsBytes<float>(elements)),
                VectorBlob.Read(new byte[count * sizeof(float)]),
                isEuclidean: true,
                isPortable: true
            );

            Assert.Equal((float)Math.Sqrt(terms[0]), distance);
        }
    }

    /// <summary>Parsing the text for each of the rows would exceed the budget.</summary>
    [Fact]
    public async Task A_constant_vector_is_parsed_once_and_a_varying_one_for_each_row()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync();
        await database.ExecuteAsync(
            "CREATE TABLE t AS WITH n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n LIMIT 200) SELECT '[' || "
                + "i || ']' AS e "
                + "FROM n"
        );
        SqlValue padded = SqlValue.FromText($"[0]{new string(' ', 3000)}");

        SqlAnswer[] answers = await database.ExecuteAsync([
            .. ((string[])["?1", "vector32(?1)", "?1 || substr(e, 1, 0)"]).Select(query =>
                TestDatabase.Request($"SELECT total(vector_distance_l2(e, {query})) FROM t", padded) with
                {
                    StepBudget = 10_000,
                }
            ),
        ]);

        Assert.Equal(["20100", "20100"], answers[..2].Select(TestDatabase.Text));
        Assert.Equal(ResultCode.Interrupt, answers[2].Refusal?.Code);
    }

    private static string Sql(double value) => value.ToString(CultureInfo.InvariantCulture);

    // Evaluates expressions in a query and in a write, which must agree.
    private static async Task<string> BothAsync(TestDatabase database, string expressions)
    {
        string queried = await database.RowsAsync($"SELECT {expressions}");
        Assert.Equal(queried, TestDatabase.Text(await database.ExecuteAsync($"SELECT {expressions}")));
        return queried;
    }
}

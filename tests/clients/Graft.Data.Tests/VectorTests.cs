using System.Data.Common;

namespace Graft.Data.Tests;

/// <summary>Arrays of floats are bound and read as 32-bit vectors.</summary>
public sealed class VectorTests(SharedServer server)
{
    private static readonly float[] Vector = [0.1f, -2.5f, 3e-20f];

    [Fact]
    public void A_vector_is_bound_as_a_blob_and_read_back_exactly()
    {
        using GraftConnection connection = server.Open();
        using GraftCommand command = connection.CreateCommand();
        command.CommandText =
            "SELECT @array, @memory, vector32(vector64(@array)), ' [0.1, -2.5,3e-20]', vector_extract(@array)";
        command.Parameters.AddWithValue("@array", Vector);
        command.Parameters.AddWithValue("@memory", new ReadOnlyMemory<float>(Vector, 1, 2));

        using DbDataReader reader = command.ExecuteReader();

        Assert.True(reader.Read());
        Assert.Equal(Vector, reader.GetFieldValue<float[]>(0));
        Assert.Equal(Vector[1..], reader.GetFieldValue<ReadOnlyMemory<float>>(1).ToArray());
        Assert.Equal(Vector, reader.GetFieldValue<ReadOnlyMemory<float>?>(2)!.Value.ToArray());
        Assert.Equal(Vector, reader.GetFieldValue<float[]>(3));
        Assert.Equal("[0.1,-2.5,3e-20]", reader.GetString(4));
        Assert.IsType<byte[]>(reader.GetValue(0));
    }

    [Fact]
    public void Other_values_and_NaN_are_rejected()
    {
        using GraftConnection connection = server.Open();
        using GraftCommand command = connection.CreateCommand();
        command.CommandText = "SELECT vector64('[1]'), vector16('[1,2]'), x'0102', '[1,x]', 'text', 1";
        using (DbDataReader reader = command.ExecuteReader())
        {
            Assert.True(reader.Read());
            Assert.All(Enumerable.Range(0, reader.FieldCount), column =>
                Assert.Throws<InvalidCastException>(() => reader.GetFieldValue<float[]>(column))
            );
        }

        command.CommandText = "SELECT @vector";
        command.Parameters.AddWithValue("@vector", (float[])[1, float.NaN]);

        Assert.Contains(
            "index 1",
            Assert.Throws<InvalidOperationException>(command.ExecuteScalar).Message,
            StringComparison.Ordinal
        );
    }
}

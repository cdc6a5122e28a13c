namespace Graft.Tests;

public sealed class CommandBatchTests
{
    [Fact]
    public void A_result_that_is_a_slice_of_its_command_survives_the_reuse_of_the_buffer()
    {
        byte[] buffer = "key=value"u8.ToArray();
        var batch = new CommandBatch();
        batch.Add(buffer, default);

        batch.Answer(0, batch[0][..3]);
        Array.Clear(buffer);

        Assert.Equal("key"u8.ToArray(), batch.AnswerAt(0).ToArray());
    }
}

namespace Graft.Sqlite.Tests;

public sealed class WebhookLimitTests
{
    [Fact]
    public async Task The_error_names_the_limit_as_that_of_a_database()
    {
        await using TestDatabase database = await TestDatabase.OpenAsync(ReplicationMode.Effects);

        ReadOnlyMemory<byte>[] answers = await database.ApplyCommandsAsync([.. Enumerable.Range(0, 33).Select(Put)]);

        Assert.Null(SqlAnswerCodec.FindFailure(answers[^2]));
        Assert.Equal(
            "a database can have at most 32 webhooks; remove one first",
            SqlAnswerCodec.FindFailure(answers[^1])?.Message
        );

        static ReadOnlyMemory<byte> Put(int number) =>
            WebhookCodec.Encode(
                new WebhookChange.Put(new Webhook($"hook{number}", "0", "http://127.0.0.1/", [], "AAAA"))
            );
    }
}
